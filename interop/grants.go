// Java's share consumer and its consumer of the new protocol recover after a grant, with a broker's
// ACLs and through Permit.
//
// The client's arguments are addresses: a listener without a login, one with SASL, and a proxy for each
// of its consumers. It changes the ACLs itself. For Permit it prints one of these lines:
//
//	deny PROXY TOPIC OPERATION      from now on; operation 0 is none
//	restart PROXY TOPIC OPERATION   the same, for a new proxy at that address
//
// The client reads the line "restarted PROXY" once the new one runs.

package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

const (
	grantsPort    = 29720 // of the first proxy; each has ten ports
	grantsProxies = 5
	firstPatterns = 2 // the first proxy that allows regular expressions
)

// denial is an operation that a client may not do with a topic.
type denial struct {
	topic     string
	operation int8
}

// grantsProxy is a proxy with Permit that can be restarted.
type grantsProxy struct {
	port     int
	brokers  []string
	patterns bool // it allows regular expressions
	server   *proxy.Server
	denied   atomic.Pointer[denial]
	beats    chan struct{} // gets a value after a consumer's heartbeat, if it is waited for

	restarted   atomic.Bool
	failedBeats atomic.Int32 // since the restart
}

func (g *grantsProxy) address() string { return fmt.Sprintf("%s:%d", clientHost, g.port) }

func (g *grantsProxy) allow(_ *proxy.Session, a layout.Action) bool {
	if a.Resource == fastcodec.ACLResourceCluster {
		return g.patterns && a.Key == fastcodec.ConsumerGroupHeartbeat
	}
	d := g.denied.Load()
	return string(a.Name) != d.topic || d.operation != a.Operation && d.operation != fastcodec.ACLOperationAll
}

func (g *grantsProxy) observe(x proxy.Exchange) {
	if x.Key != fastcodec.ConsumerGroupHeartbeat {
		return
	}
	if x.ErrorCode != 0 && g.restarted.Load() {
		g.failedBeats.Add(1)
	}
	select {
	case g.beats <- struct{}{}:
	default:
	}
}

func (g *grantsProxy) start(d denial) (err error) {
	g.denied.Store(&d)
	g.server, err = proxy.NewServer(proxy.ServerOptions{
		Options:   proxy.Options{Handler: proxy.Permit(g.allow), Observe: g.observe},
		Listen:    g.address(),
		Ports:     proxy.PortRange{Low: g.port + 1, High: g.port + 9},
		Bootstrap: g.brokers,
		Logger:    slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	return g.server.Start()
}

// restart replaces the proxy between two heartbeats. After a failed one, the client would send all
// fields by itself.
func (g *grantsProxy) restart(d denial) error {
	for quiet := false; !quiet; {
		select {
		case <-g.beats:
		case <-time.After(time.Minute):
			return errors.New("no heartbeat")
		}
		select {
		case <-g.beats: // it confirms an assignment, or something else has changed
		case <-time.After(time.Second):
			quiet = true
		}
	}
	g.server.Close()
	g.restarted.Store(true)
	return g.start(d)
}

func (x *interop) grants() error {
	if !slices.Contains(x.clients, "java") {
		return nil
	}
	begun := time.Now()
	args := []string{"-Xmx192m", "Grants", x.cluster.addresses(brokerPort)[0], x.cluster.addresses(securePort)[0]}
	proxies := make([]grantsProxy, grantsProxies)
	for i := range proxies {
		g := &proxies[i]
		g.port, g.brokers, g.beats = grantsPort+10*i, x.cluster.addresses(brokerPort), make(chan struct{})
		g.patterns = i >= firstPatterns
		if err := g.start(denial{}); err != nil {
			return err
		}
		defer func() { g.server.Close() }()
		args = append(args, g.address())
	}
	cmd := java(x.ctx, x.here, x.classpath, args...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	err = obeyGrants(stdout, stdin, proxies)
	if err := errors.Join(err, cmd.Wait()); err != nil {
		return fmt.Errorf("java: %w\n%s", err, stderr.Bytes()[max(0, stderr.Len()-8000):])
	}
	for i := range proxies {
		g, want := &proxies[i], int32(0)
		if g.patterns && g.restarted.Load() {
			want = 1 // NOT_COORDINATOR
		}
		if n := g.failedBeats.Load(); n != want {
			return fmt.Errorf("%d heartbeats failed after the restart of proxy %d, want %d", n, i, want)
		}
	}
	fmt.Printf("rights: Java's share consumer and consumer recovered after a grant, with ACLs and through Permit; "+
		"with a regular expression, after a rebalance and after a restart of the proxy, %.0f s\n", time.Since(begun).Seconds())
	return nil
}

// obeyGrants carries out the client's lines until its output ends.
func obeyGrants(from io.Reader, to io.Writer, proxies []grantsProxy) error {
	var restarts sync.WaitGroup
	errs := make([]error, len(proxies))
	for lines := bufio.NewScanner(from); lines.Scan(); {
		var verb string
		var i int
		var d denial
		if _, err := fmt.Sscan(lines.Text(), &verb, &i, &d.topic, &d.operation); err != nil {
			continue // a line of the client's log
		}
		switch verb {
		case "deny":
			proxies[i].denied.Store(&d)
		case "restart":
			restarts.Go(func() {
				errs[i] = proxies[i].restart(d)
				fmt.Fprintln(to, "restarted", i)
			})
		}
	}
	restarts.Wait()
	return errors.Join(errs...)
}
