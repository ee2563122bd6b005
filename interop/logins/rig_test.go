package logins

import (
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// run runs a subtest with a fake clock, which starts at a whole second.
func run(t *testing.T, name string, f func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, f) })
}

// mayAliceFollow says after which principals a connection may log in as alice.
var mayAliceFollow = map[proxy.Principal]bool{
	{}:                                        true,
	{Mechanism: "SSL", Name: "CN=host"}:       true,
	{Mechanism: "PLAIN", Name: "alice"}:       true,
	{Mechanism: "PLAIN", Name: "bob"}:         false,
	{Mechanism: "SCRAM-SHA-512", Name: "bob"}: false,
	{Mechanism: "OAUTHBEARER", Name: ""}:      false,
}

type sample interface {
	Handler() (*proxy.Handler, error)
}

// newProxy returns a Proxy that logs clients in, and answers Heartbeat with the principal's name.
func newProxy(t *testing.T, s sample) *proxy.Proxy {
	login, err := s.Handler()
	if err != nil {
		t.Fatal(err)
	}
	var other proxy.Handler
	other.HandleRequest(proxy.AnyAPI, func(r *proxy.Request) {
		r.Session().Value = "of another Handler"
		if r.Key() == fastcodec.Heartbeat {
			r.Answer(new(fastcodec.Raw(r.Session().Principal().Name)))
		}
	})
	p, err := proxy.New(proxy.Options{SASL: true, Handler: proxy.Chain(&other, login)})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// A client is a connection that doesn't renew its session by itself.
type client struct {
	t    *testing.T
	conn net.Conn
	last saslauthenticate.Response
}

func connect(t *testing.T, p *proxy.Proxy) *client {
	near, far := net.Pipe()
	go p.ServeConn(t.Context(), far, func(context.Context) (net.Conn, error) {
		silent, _ := net.Pipe()
		return silent, nil
	})
	return &client{t: t, conn: near}
}

// exchange returns the body of the response to a request at version 1. ok is false if the connection ends.
func (c *client) exchange(key fastcodec.APIKey, req fastcodec.Appender) (body []byte, ok bool) {
	out, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: key, Version: 1}, req)
	if err != nil {
		c.t.Fatal(err)
	}
	if _, err := c.conn.Write(out); err != nil {
		return nil, false
	}
	frame, err := fastcodec.NewReader(c.conn, fastcodec.Limits{}).Next()
	if err != nil {
		return nil, false
	}
	_, body, err = fastcodec.ParseResponse(frame.Payload(), key, 1)
	if err != nil {
		c.t.Fatal(err)
	}
	return body, true
}

func (c *client) do(req fastcodec.Appender, resp fastcodec.Message) {
	c.t.Helper()
	body, ok := c.exchange(req.APIKey(), req)
	if !ok {
		c.t.Fatalf("%v: the connection has ended", req.APIKey())
	}
	if err := resp.Parse(body, 1); err != nil {
		c.t.Fatal(err)
	}
}

func (c *client) handshake(mechanism string) *saslhandshake.Response {
	c.t.Helper()
	var resp saslhandshake.Response
	c.do(&saslhandshake.RequestData{Mechanism: []byte(mechanism)}, &resp)
	return &resp
}

func (c *client) send(message string) {
	c.t.Helper()
	c.do(&saslauthenticate.RequestData{AuthBytes: []byte(message)}, &c.last)
}

func (c *client) wantEnded() {
	c.t.Helper()
	if user, ok := c.exchange(fastcodec.Heartbeat, new(fastcodec.Raw)); ok {
		c.t.Errorf("served as %q", user)
	}
}

func (c *client) wantRefused(cause string) {
	c.t.Helper()
	code, message := c.last.ErrorCode(), string(c.last.ErrorMessage())
	if code != fastcodec.CodeSaslAuthenticationFailed || !strings.Contains(message, cause) {
		c.t.Errorf("got %v %q, want a refusal with %q", code, message, cause)
	}
	c.wantEnded()
}

// wantSession checks that the client is told the lifetime, and is served for exactly that long.
func (c *client) wantSession(user string, lifetime time.Duration) {
	c.t.Helper()
	if ms := c.last.SessionLifetimeMs(); ms != lifetime.Milliseconds() {
		c.t.Fatalf("got %d ms and %q, want %v", ms, c.last.ErrorMessage(), lifetime)
	}
	time.Sleep(lifetime)
	if got, _ := c.exchange(fastcodec.Heartbeat, new(fastcodec.Raw)); string(got) != user {
		c.t.Errorf("served as %q, want %q", got, user)
	}
	time.Sleep(time.Millisecond)
	c.wantEnded()
}

// wantOnly checks that PLAIN is refused, with the mechanism to use instead.
func (c *client) wantOnly(mechanism string) {
	c.t.Helper()
	resp := c.handshake("PLAIN")
	offered := string(resp.Mechanisms().At(0))
	if resp.ErrorCode() != fastcodec.CodeUnsupportedSaslMechanism || offered != mechanism {
		c.t.Errorf("got %v and %s, want a refusal that offers %s", resp.ErrorCode(), offered, mechanism)
	}
	c.wantEnded()
}
