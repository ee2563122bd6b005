// Package modeltest compares the proxy with a model, through its exported API.
//
// A seed chooses a chain of Handlers, edits, limits and transports, and clients that pipeline
// requests, repeat correlation ids, log in again and get cut off. Some brokers answer acks 0. Each
// decision of a Handler is a hash of its input, so the model can compute what the broker and the
// clients must see:
//
//   - Each success comes from the broker or from a Handler's own answer.
//   - Each partition of a request gets one result, and a refused one never reaches the broker.
//   - Requests arrive once and in order, and records have exactly the chain's edits.
//   - No call undoes a refusal or an answer, and a client's edits add to the shared ones.
//   - A function decides on a fetch only when the earlier requests are answered, and sees all its partitions.
//   - Observe gets each request that is forwarded or answered, once.
//   - No buffer, goroutine or descriptor is left.
//
// A second model revokes and grants rights at random. Meanwhile a client keeps getting its error, or
// isn't shown the topic. Afterwards it gets every record.
//
// In a third, clients queue requests, misuse sessions and try to change the cluster. Behind each way
// to deny or mask, they get no more than Kafka's ACLs would give them. Scripted cases pin each known
// detour. Three small models check that edits and refusals neither lose records nor reorder them.
//
// A simulation runs the same clients directly and through a Server. They pipeline, write slowly, time out
// and leave, while brokers pause or move, processes restart and strangers come. No healthy client may
// lose a connection, a record or over 30 seconds to the proxy. The port of a broker that is down must refuse.
//
// Another runs one connection directly and through a relay.Link, for each way in which it can end.
// The broker must get the same requests and the client the same responses, and the Link must end in time.
//
// A seed fixes the input but not the order of goroutines, so repeat one that has failed:
//
//	go test ./fastcodec/proxy/internal/modeltest -seed 17 -seeds 1 -count 50
package modeltest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seeds     = flag.Uint64("seeds", 0, "the number of seeds; 0 for the default")
)

// patience only turns a hang into a failure. No passing run waits for it.
const patience = time.Minute

func TestRandomChainsAgreeWithModel(t *testing.T) {
	must(net.Listen("tcp", "127.0.0.1:0")).Close() // opens the runtime's own descriptors
	goroutines, open := runtime.NumGoroutine(), descriptors()
	failures := 0
	end := *firstSeed + cmp.Or(*seeds, uint64(testenv.Scale(8, 40)))
	for seed := *firstSeed; seed < end; seed++ {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { newWorld(t, seed).run() }) {
			if failures++; failures == 5 {
				return
			}
		}
	}
	if !eventually(func() bool { return runtime.NumGoroutine() <= goroutines && descriptors() <= open }) {
		t.Errorf("%d goroutines and %d descriptors are left", runtime.NumGoroutine()-goroutines, descriptors()-open)
	}
}

func (w *world) run() {
	var log lockedBuffer
	config := brokertest.TLS(w.t)
	config.ServerName = "127.0.0.1"
	s := w.startProxy(config, slog.New(slog.NewTextHandler(&log, nil)))
	var clients sync.WaitGroup
	for _, c := range w.clients {
		conn := must(net.Dial("tcp", s.Addr().String()))
		conn.SetDeadline(time.Now().Add(patience))
		socket := conn.(*net.TCPConn)
		if w.clientTLS {
			conn = tls.Client(conn, config)
		}
		clients.Go(func() { c.run(conn, socket) })
	}
	done := make(chan struct{})
	go func() { clients.Wait(); close(done) }()
	select {
	case <-done:
	case <-w.shutDown:
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	err := s.Shutdown(ctx)
	<-done
	w.checkShutdown(err)
	if w.observes {
		w.checkAudit()
	}

	if m := s.Memory(); m.Held != 0 || m.Waiting != 0 || m.Evicted != 0 || s.Connections() != 0 {
		w.t.Errorf("after Shutdown: %+v, %d connections", m, s.Connections())
	}
	if w.t.Failed() {
		w.t.Logf("%+v\n%s", w.settings, &log)
	}
}

// checkShutdown checks that Shutdown has served what the proxy had read, or had a reason to fail.
func (w *world) checkShutdown(err error) {
	if err != nil {
		hasReason := slices.ContainsFunc(w.requests, func(q *request) bool { return q.cut || q.leaves || q.noAcks })
		if !hasReason || errors.Is(err, context.DeadlineExceeded) {
			w.t.Error("Shutdown:", err)
		}
		return
	}
	for _, c := range w.clients {
		if q := c.unanswered; q != nil && q.seen.Load() {
			w.t.Errorf("Shutdown dropped %v", q)
		}
		for _, q := range c.unacknowledged {
			if !c.disturbed && q.seen.Load() && !eventually(q.arrived.Load) {
				w.t.Errorf("Shutdown dropped %v with acks 0", q)
			}
		}
	}
}

// startProxy starts the broker and a Server in front of it.
func (w *world) startProxy(config *tls.Config, log *slog.Logger) *proxy.Server {
	broker := brokertest.Listen(w.t, func(c net.Conn) {
		if w.brokerTLS {
			c = tls.Server(c, config)
		}
		(&broker{world: w, last: -1}).serve(c)
	})
	o := proxy.ServerOptions{Options: w.options(), Listen: "127.0.0.1:0", Bootstrap: []string{broker}, Logger: log, DialTimeout: patience}
	if w.clientTLS {
		o.TLS = config
	}
	if w.brokerTLS {
		o.DialFunc = (&tls.Dialer{Config: config}).DialContext
	}
	s := must(proxy.NewServer(o))
	if err := s.Start(); err != nil {
		w.t.Fatal(err)
	}
	return s
}

// descriptors counts the open files, where the system lists them.
func descriptors() int {
	all, _ := os.ReadDir("/proc/self/fd")
	return len(all)
}

func eventually(ok func() bool) bool {
	for end := time.Now().Add(patience); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

type lockedBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}
