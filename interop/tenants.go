// Two tenants of one cluster, who use the same names.

package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// startServer starts a proxy for the cluster in this process, on free ports.
func (x *interop) startServer(o proxy.Options) (*proxy.Server, error) {
	s, err := proxy.NewServer(proxy.ServerOptions{Options: o, Listen: clientHost + ":0", Bootstrap: x.cluster.addresses(brokerPort),
		Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))})
	if err != nil {
		return nil, err
	}
	return s, s.Start()
}

// tenants runs the scenarios of the rounds for two tenants at once. The clients create the same
// topics and count their records, so they fail if the tenants meet.
func (x *interop) tenants() error {
	begun := time.Now()
	clients := slices.DeleteFunc(slices.Clone(x.clients), func(c string) bool { return c == "tools" })
	results, admins := newTable(clients), map[string]*kadm.Client{}
	var addresses []string
	var running sync.WaitGroup
	for _, tenant := range []string{"red", "blue"} {
		prefix := tenant + "."
		edits, err := rewrite.Tenant(tenant)
		if err != nil {
			return err
		}
		s, err := x.startServer(proxy.Options{Edits: edits})
		if err != nil {
			return err
		}
		defer s.Close()
		addresses = append(addresses, s.Addr().String())
		if admins[prefix], err = kadm.NewOptClient(kgo.SeedBrokers(s.Addr().String())); err != nil {
			return err
		}
		defer admins[prefix].Close()
		for _, c := range clients {
			running.Go(func() { x.client(results, c, "basic", round{name: "tenant", port: s.Addr().(*net.TCPAddr).Port}, nil) })
		}
	}
	running.Wait()
	if err := results.require("admin", "compress", "classic", "consumer", "share", "commit", "describe", "txn"); err != nil {
		return err
	}
	direct, err := x.cluster.admin()
	if err != nil {
		return err
	}
	defer direct.Close()
	for prefix, tenant := range admins {
		if err := seesOnlyItsOwn(x.ctx, tenant, direct, prefix); err != nil {
			return err
		}
	}
	if err := keepsACLsOfOthers(x.ctx, admins["red."], admins["blue."]); err != nil {
		return err
	}
	if slices.Contains(clients, "java") {
		ctx, cancel := context.WithTimeout(x.ctx, 90*time.Second)
		defer cancel()
		if out, err := java(ctx, x.here, x.classpath, "-Xmx192m", "Tenant", addresses[0], x.cluster.addresses(brokerPort)[0]).CombinedOutput(); err != nil {
			return fmt.Errorf("patterns, dead letters and illegal names: %w\n%s", err, out)
		}
	}
	fmt.Printf("tenants: %s used the same names in two tenants; lists and ACLs stayed apart, %.0f s\n", strings.Join(clients, ", "), time.Since(begun).Seconds())
	return nil
}

// allNames lists topics, groups and transactional ids.
func allNames(ctx context.Context, a *kadm.Client) ([]string, error) {
	topics, topicErr := a.ListTopicsWithInternal(ctx)
	groups, groupErr := a.ListGroups(ctx)
	transactions, err := a.ListTransactions(ctx, nil, nil)
	return slices.Concat(topics.Names(), groups.Groups(), transactions.TransactionalIDs()), errors.Join(topicErr, groupErr, err)
}

func seesOnlyItsOwn(ctx context.Context, tenant, direct *kadm.Client, prefix string) error {
	all, err := allNames(ctx, direct)
	if err != nil {
		return err
	}
	var want []string
	for _, name := range all {
		if own, ok := strings.CutPrefix(name, prefix); ok {
			want = append(want, own)
		}
	}
	got, err := allNames(ctx, tenant)
	if err == nil && !slices.Equal(got, want) {
		err = fmt.Errorf("tenant %s sees %v, want %v", prefix, got, want)
	}
	return err
}

// keepsACLsOfOthers lets one tenant delete "all ACLs of a user".
func keepsACLsOfOthers(ctx context.Context, deleter, other *kadm.Client) error {
	acl := kadm.NewACLs().Topics("guarded").Allow("User:app").AllowHosts("*").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral)
	if _, err := other.CreateACLs(ctx, acl); err != nil {
		return err
	}
	if _, err := deleter.DeleteACLs(ctx, kadm.NewACLs().AnyResource().Allow("User:app").AllowHosts().Operations().ResourcePatternType(kadm.ACLPatternAny)); err != nil {
		return err
	}
	// Unlike DescribeAcls, DeleteAcls is answered by the controller, which doesn't lag.
	left, err := other.DeleteACLs(ctx, acl)
	if err == nil && (len(left) != 1 || len(left[0].Deleted) != 1) {
		err = fmt.Errorf("the ACL of the other tenant is gone: %+v", left)
	}
	return err
}
