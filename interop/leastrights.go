// Real clients with the least rights that Kafka asks for. Each has three roles, with a proxy for each:
//
//	the producer is idempotent, and writes "a", "b" and "c" to the topic NAME.in;
//	the copier reads them in the group NAME.copier, and writes them to NAME.out in the transaction
//	NAME.txn, which also commits the offsets;
//	the consumer reads NAME.out in the group NAME.consumer, and commits.
//
// A client's arguments are NAME and the three addresses.

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/verdicts"
)

func (x *interop) leastRights(admin *kadm.Client) error {
	commands := map[string][]string{
		"java":       java(x.ctx, x.here, x.classpath, "-Xmx192m", "Rights").Args,
		"librdkafka": {x.python, filepath.Join(x.here, "python", "rights.py")},
		"franz":      {filepath.Join(x.dir, "franz"), "rights"},
	}
	errs := make([]error, len(x.clients))
	var all sync.WaitGroup
	for i, name := range x.clients {
		if commands[name] != nil {
			all.Go(func() { errs[i] = x.withLeastRights(admin, name, commands[name]) })
		}
	}
	all.Wait()
	return errors.Join(errs...)
}

// withLeastRights runs one client. It must need each of its rights, and no other.
func (x *interop) withLeastRights(admin *kadm.Client, name string, command []string) error {
	const read, write, topic, group = fastcodec.ACLOperationRead, fastcodec.ACLOperationWrite, fastcodec.ACLResourceTopic, fastcodec.ACLResourceGroup
	acls := []verdicts.ACL{
		{User: "producer", Operation: write, Resource: topic, Prefix: name + ".in"},
		{User: "copier", Operation: read, Resource: topic, Prefix: name + ".in"},
		{User: "copier", Operation: read, Resource: group, Prefix: name + ".copier"},
		{User: "copier", Operation: write, Resource: topic, Prefix: name + ".out"},
		{User: "copier", Operation: write, Resource: fastcodec.ACLResourceTransactionalID, Prefix: name + ".txn"},
		{User: "consumer", Operation: read, Resource: topic, Prefix: name + ".out"},
		{User: "consumer", Operation: read, Resource: group, Prefix: name + ".consumer"},
	}
	ctx, cancel := context.WithTimeout(x.ctx, 3*time.Minute)
	defer cancel()
	if err := createTopics(ctx, admin, 1, 1, name+".in", name+".out"); err != nil {
		return err
	}
	var mu sync.Mutex
	unused, denied := slices.Clone(acls), map[string]bool{}
	command = append(command, name)
	for _, role := range []string{"producer", "copier", "consumer"} {
		s, err := x.startServer(proxy.Options{Handler: proxy.Permit(func(_ *proxy.Session, a layout.Action) bool {
			mu.Lock()
			defer mu.Unlock()
			allowed := verdicts.Allows(acls, role, a)
			if i := slices.Index(unused, verdicts.ACL{User: role, Prefix: string(a.Name), Resource: a.Resource, Operation: a.Operation}); i >= 0 && !a.Optional {
				unused = slices.Delete(unused, i, i+1)
			} else if !allowed && !a.Optional {
				denied[fmt.Sprint(role, ": ", a.Key, ": ", a)] = true
			}
			return allowed
		})})
		if err != nil {
			return err
		}
		defer s.Close()
		command = append(command, s.Addr().String())
	}
	out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput()
	mu.Lock()
	defer mu.Unlock()
	if err != nil || len(unused)+len(denied) > 0 {
		return fmt.Errorf("%s: %v; unused rights %v, denied %v\n%s", name, err, unused, denied, out)
	}
	fmt.Printf("rights: %s produced, copied in a transaction and consumed with the least rights\n", name)
	return nil
}
