package client_test

import (
	"crypto/tls"
	"net"
	"sync/atomic"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// watchedConn notes whether it was closed.
type watchedConn struct {
	net.Conn
	closed atomic.Bool
}

func (c *watchedConn) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

func TestNewClosesTheConnectionIfItFails(t *testing.T) {
	login := client.Options{SASL: client.Plain("alice", "secret")}
	for name, c := range map[string]struct {
		broker  brokertest.Broker
		options client.Options
	}{
		"no TLS":          {options: client.Options{TLS: &tls.Config{ServerName: "broker"}}},
		"no ApiVersions":  {broker: brokertest.Broker{Highest: highest{fastcodec.APIVersions: -1}}},
		"other mechanism": {broker: brokertest.Broker{Mechanism: "SCRAM-SHA-256"}, options: login},
	} {
		t.Run(name, func(t *testing.T) {
			pipe, err := c.broker.Pipe(t.Context(), "", "")
			must(t, err)
			defer pipe.Close()
			conn := &watchedConn{Conn: pipe}
			if _, err := client.New(t.Context(), conn, c.options); err == nil || !conn.closed.Load() {
				t.Errorf("error %v, closed %v; want an error and a closed connection", err, conn.closed.Load())
			}
		})
	}
}
