// The gateway of docs/policies.md, and the rename of docs/edits.md.

package proxy_test

import (
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumergroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/login"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func gateway(passwords map[string]string) (proxy.Options, error) {
	logins, err := login.New(login.Options{Plain: login.Passwords(passwords), Lifetime: login.Forever})
	if err != nil {
		return proxy.Options{}, err
	}
	return proxy.Options{Handler: proxy.Chain(logins, proxy.DenyTopics("ledger"))}, nil
}

func renameOrders() rewrite.Edits {
	return rewrite.Edits{Topics: rewrite.Names{
		Request:  rename("orders", "orders-v2"),
		Response: rename("orders-v2", "orders"),
	}}
}

func rename(from, to string) rewrite.NameFunc {
	return func(name, scratch []byte) ([]byte, rewrite.Action) {
		if string(name) == from {
			return append(scratch, to...), rewrite.Replace
		}
		return nil, rewrite.Keep
	}
}

func TestManualsGatewayChecksPasswordsAndDeniesItsTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		options, err := gateway(map[string]string{"alice": "secret"})
		if err != nil {
			t.Fatal(err)
		}
		c := startManualCluster(t, options)
		if _, err := c.dial(client.Plain("alice", "wrong")); err == nil {
			t.Error("a wrong password was accepted")
		}
		conn := c.mustDial(client.Plain("alice", "secret"))
		c.checkWrite(conn, "ledger", fastcodec.CodeTopicAuthorizationFailed)
		c.checkWrite(conn, "orders", fastcodec.CodeNone)
		c.checkStored("orders")
	})
}

func TestManualsRenameReachesTheOtherTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startManualCluster(t, proxy.Options{Edits: renameOrders()})
		conn := c.mustDial(nil)
		c.checkWrite(conn, "orders", fastcodec.CodeNone)
		c.checkWrite(conn, "orders-v2", fastcodec.CodeTopicAuthorizationFailed)
		c.checkWrite(conn, "users", fastcodec.CodeNone)
		c.checkStored("orders-v2", "users")
	})
}

func TestManualsRenameRefusesRegularExpressionsAndATenantDoesNot(t *testing.T) {
	tenant, err := rewrite.Tenant("shop")
	if err != nil {
		t.Fatal(err)
	}
	for want, edits := range map[fastcodec.ErrorCode]rewrite.Edits{
		fastcodec.CodeInvalidRegularExpression: renameOrders(),
		fastcodec.CodeNone:                     tenant,
	} {
		synctest.Test(t, func(t *testing.T) {
			conn := startManualCluster(t, proxy.Options{Edits: edits}).mustDial(nil)
			req := consumergroupheartbeat.NewRequestData()
			req.GroupID, req.MemberID, req.SubscribedTopicRegex = []byte("g"), []byte("m"), []byte("users.*")
			var resp consumergroupheartbeat.Response
			if err := conn.DoVersion(t.Context(), 1, &req, &resp); err != nil {
				t.Fatal(err)
			}
			if resp.ErrorCode() != want {
				t.Errorf("got %v, want %v", resp.ErrorCode(), want)
			}
		})
	}
}

// A manualCluster is a Server in front of a broker that accepts all records and heartbeats.
type manualCluster struct {
	t       *testing.T
	network brokertest.Network
	address string
	stored  chan string // the topics that the broker has got records for
}

func startManualCluster(t *testing.T, options proxy.Options) *manualCluster {
	c := &manualCluster{t: t, stored: make(chan string, 10)}
	broker := &brokertest.Broker{Answer: c.answer}
	s, err := proxy.NewServer(proxy.ServerOptions{
		Options:    options,
		Listen:     "127.0.0.1:0",
		Bootstrap:  []string{"127.0.0.1:9092"},
		ListenFunc: c.network.Listen,
		DialFunc:   broker.Pipe,
		Logger:     slog.New(slog.DiscardHandler),
	})
	if err == nil {
		err = s.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	c.address = s.Addr().String()
	return c
}

func (c *manualCluster) answer(r brokertest.Request) fastcodec.Appender {
	switch r.Key() {
	case fastcodec.Produce:
		var req produce.Request
		if err := req.Parse(r.Body, r.Version()); err != nil {
			c.t.Error(err)
			return nil
		}
		var resp produce.ResponseData
		for p := range req.Partitions() {
			c.stored <- string(p.Topic())
			resp.AddPartition(p.Topic(), p.TopicID(), p.Partition())
		}
		return &resp
	case fastcodec.ConsumerGroupHeartbeat:
		return new(consumergroupheartbeat.NewResponseData())
	}
	return new(metadata.NewResponseData())
}

func (c *manualCluster) dial(sasl *client.Mechanism) (*client.Conn, error) {
	return client.Dial(c.t.Context(), c.address, client.Options{DialFunc: c.network.Dial, SASL: sasl})
}

func (c *manualCluster) mustDial(sasl *client.Mechanism) *client.Conn {
	c.t.Helper()
	conn, err := c.dial(sasl)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { conn.Close() })
	return conn
}

// checkWrite produces to a topic, and checks that the response has that name and the code.
func (c *manualCluster) checkWrite(conn *client.Conn, topic string, want fastcodec.ErrorCode) {
	c.t.Helper()
	req := produce.RequestData{Acks: 1}
	req.AddPartition([]byte(topic), fastcodec.UUID{}, 0)
	var resp produce.Response
	if err := conn.DoVersion(c.t.Context(), produceVersion, &req, &resp); err != nil {
		c.t.Fatal(err)
	}
	p := resp.Topics().At(0).Partitions().At(0)
	if got := string(resp.Topics().At(0).Topic()); got != topic || p.ErrorCode() != want {
		c.t.Errorf("got %v for %s, want %v for %s", p.ErrorCode(), got, want, topic)
	}
}

func (c *manualCluster) checkStored(want ...string) {
	c.t.Helper()
	var got []string
	for len(c.stored) > 0 {
		got = append(got, <-c.stored)
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("the broker got %q, want %q", got, want)
	}
}
