package logintest

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// Such a client may be healthy. After an orderly close, franz-go would blame its own settings and not try again.
func TestClientThatGivesWayBeforeItsLoginIsReset(t *testing.T) {
	for name, test := range map[string]struct{ maxConnections, newcomers int }{
		"deadline":       {},
		"MaxConnections": {maxConnections: 1, newcomers: 1},
		"memory":         {newcomers: 150},
	} {
		runAs(t, name, func(r *rig) {
			r.startBrokers(1, 2)
			r.startServer(proxy.ServerOptions{Options: proxy.Options{Handler: r.logins()}, MaxConnections: test.maxConnections})
			begin := func() *wire {
				w := r.connect(front)
				r.must(w.step(1, &saslhandshake.RequestData{Mechanism: []byte("PLAIN")}))
				w.Write(w.frame(1, &saslauthenticate.RequestData{AuthBytes: make([]byte, 500_000)})[:300_000])
				synctest.Wait()
				time.Sleep(time.Millisecond)
				return w
			}
			oldest, began := begin(), time.Now()
			for range test.newcomers {
				begin()
			}
			_, err := oldest.read()
			if took := time.Since(began); !errors.Is(err, syscall.ECONNRESET) || took > time.Minute != (test.newcomers == 0) {
				r.Fatalf("got %v after %v, want a reset", err, took)
			}
		})
	}
}
