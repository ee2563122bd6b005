// The stops that only a Server has.

package endtest

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// With SASL, a bootstrap broker stands in for one that can't be reached. A stop has no use for that.
func TestServerStopsWithinOneDialTimeout(t *testing.T) {
	for _, sasl := range []bool{false, true} {
		t.Run(fmt.Sprint("SASL ", sasl), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, server, 0, new(brokertest.Network))
				o := proxy.ServerOptions{
					Listen:      "127.0.0.1:1",
					Map:         map[int32]string{1: "127.0.0.1:2"},
					Bootstrap:   []string{"bootstrap.test:9092"},
					Brokers:     map[int32]string{1: "one.test:9092"},
					DialTimeout: 10 * time.Second,
					Logger:      slog.New(slog.DiscardHandler),
					ListenFunc:  w.network.Listen,
					DialFunc: func(ctx context.Context, _, _ string) (net.Conn, error) {
						<-ctx.Done()
						return nil, ctx.Err()
					},
				}
				o.SASL = sasl
				s, err := proxy.NewServer(o)
				w.must(err)
				w.must(s.Start())
				defer s.Close()
				w.shutdown = s.Shutdown
				c := w.connectTo(o.Map[1])
				c.send(versions(1))
				w.stop().returns(nil, o.DialTimeout+busyMost)
				c.expectReset(time.Millisecond)
			})
		})
	}
}
