// Java's share consumer and its consumer of the new protocol recover after a grant, with a broker's
// ACLs and through Permit.
//
// The client's arguments are three addresses: a listener without a login, one with SASL, and the
// proxy. It changes the ACLs itself. For Permit it prints "deny TOPIC OPERATION", where 0 is none.

package main

import (
	"bufio"
	"bytes"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

func (x *interop) grants() error {
	if !slices.Contains(x.clients, "java") {
		return nil
	}
	begun := time.Now()
	var denied sync.Map // topic -> operation
	s, err := x.startServer(proxy.Options{Handler: proxy.Permit(func(_ *proxy.Session, a layout.Action) bool {
		operation, _ := denied.Load(string(a.Name))
		return a.Resource != fastcodec.ACLResourceCluster && operation != a.Operation && operation != int8(fastcodec.ACLOperationAll)
	})})
	if err != nil {
		return err
	}
	defer s.Close()
	cmd := java(x.ctx, x.here, x.classpath, "-Xmx192m", "Grants", x.cluster.addresses(brokerPort)[0], x.cluster.addresses(securePort)[0], s.Addr().String())
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		var topic string
		var operation int8
		if _, err := fmt.Sscanf(lines.Text(), "deny %s %d", &topic, &operation); err == nil {
			denied.Store(topic, operation)
		}
	}
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("java: %w\n%s", err, stderr.Bytes()[max(0, stderr.Len()-8000):])
	}
	fmt.Printf("rights: Java's share consumer and consumer recovered after a grant, with ACLs and through Permit, %.0f s\n", time.Since(begun).Seconds())
	return nil
}
