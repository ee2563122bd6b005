package proxy_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// observed is a connection through a Proxy that has only Observe.
type observed struct {
	t              *testing.T
	client, broker net.Conn
	done           chan error

	mu   sync.Mutex
	keys []fastcodec.APIKey
}

func newObserved(t *testing.T, o proxy.Options) *observed {
	c := &observed{t: t, done: make(chan error, 1)}
	o.Observe = func(x proxy.Exchange) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.keys = append(c.keys, x.Key)
	}
	p, err := proxy.New(o)
	if err != nil {
		t.Fatal(err)
	}
	var front, back net.Conn
	c.client, front = net.Pipe()
	c.broker, back = net.Pipe()
	go func() {
		c.done <- p.ServeConn(t.Context(), front, func(context.Context) (net.Conn, error) { return back, nil })
	}()
	return c
}

func (c *observed) carry(from, to net.Conn, sent []byte) {
	c.t.Helper()
	go from.Write(sent)
	got := make([]byte, len(sent))
	to.SetReadDeadline(time.Now().Add(10 * time.Second))
	if _, err := io.ReadFull(to, got); err != nil || !bytes.Equal(got, sent) {
		c.t.Fatalf("sent %x, got %x, %v", sent, got, err)
	}
}

func (c *observed) up(b []byte)   { c.t.Helper(); c.carry(c.client, c.broker, b) }
func (c *observed) down(b []byte) { c.t.Helper(); c.carry(c.broker, c.client, b) }

func (c *observed) exchange(key fastcodec.APIKey, version int16, request, response string) {
	c.t.Helper()
	c.up(requestFrame(key, version, 1, request))
	c.down(sized("\x00\x00\x00\x01" + response))
}

func (c *observed) wantObserved(want ...fastcodec.APIKey) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Equal(c.keys, want) {
		c.t.Errorf("observed %v, want %v", c.keys, want)
	}
}

func sized(payload string) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(payload))), payload...)
}

func requestFrame(key fastcodec.APIKey, version int16, correlation byte, rest string) []byte {
	return sized(string([]byte{byte(key >> 8), byte(key), byte(version >> 8), byte(version), 0, 0, 0, correlation, 0, 0}) + rest)
}

func TestOnlyObserveForwardsAndObservesEveryAPIAndVersion(t *testing.T) {
	c := newObserved(t, proxy.Options{})
	var want []fastcodec.APIKey
	for _, key := range append(slices.Collect(fastcodec.APIKeys()), 120, 9999) {
		for version := range int16(40) {
			if key != fastcodec.SaslHandshake && key != fastcodec.SaslAuthenticate && (key != fastcodec.Produce || !key.HasVersion(version)) {
				c.exchange(key, version, "\xffbody", "\x00\x23body")
				want = append(want, key)
			}
		}
	}
	c.wantObserved(want...)
}

func TestOnlyObserveLeavesAPIVersionsAlone(t *testing.T) {
	body, err := (&apiversions.ResponseData{APIKeys: []apiversions.ResponseAPIKeyData{{APIKey: fastcodec.Metadata, MaxVersion: 9999}, {APIKey: fastcodec.Vote}, {APIKey: 9999}}}).AppendTo(nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	newObserved(t, proxy.Options{}).exchange(fastcodec.APIVersions, 0, "", string(body))
}

func TestOnlyObserveDoesNotWaitForResponsesToUnknownVersions(t *testing.T) {
	c := newObserved(t, proxy.Options{Limits: proxy.Limits{InFlight: 3}})
	c.exchange(fastcodec.APIVersions, 0, "", "") // such a version in a first frame isn't taken for Kafka
	for range 10 {
		c.up(requestFrame(fastcodec.Produce, 9999, 7, "acks 0"))
	}
	c.exchange(fastcodec.Heartbeat, 0, "", "")
	produced := slices.Repeat([]fastcodec.APIKey{fastcodec.Produce}, 10)
	c.wantObserved(slices.Concat([]fastcodec.APIKey{fastcodec.APIVersions}, produced, []fastcodec.APIKey{fastcodec.Heartbeat})...)
}

// Otherwise a client could turn the audit log off for its connection.
func TestOnlyObserveEndsAConnectionThatItCannotFollow(t *testing.T) {
	for name, odd := range map[string]func(*observed){
		"short request":     func(c *observed) { c.client.Write(sized("ab")) },
		"negative size":     func(c *observed) { c.client.Write([]byte{0xff, 0, 0, 0}) },
		"malformed Produce": func(c *observed) { c.client.Write(requestFrame(fastcodec.Produce, 9, 1, "")) },
		"extra response":    func(c *observed) { c.broker.Write(sized("extra")) },
		"later SASL":        func(c *observed) { c.client.Write(requestFrame(fastcodec.SaslHandshake, 9999, 1, "new")) },
		"other correlation": func(c *observed) {
			c.up(requestFrame(fastcodec.Heartbeat, 0, 2, ""))
			c.broker.Write(sized("other"))
		},
		"unknown mechanism": func(c *observed) {
			c.up(requestFrame(fastcodec.SaslHandshake, 0, 1, "\x00\x03OWN"))
			c.broker.Write(sized("\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00"))
		},
		"refused login": func(c *observed) {
			c.exchange(fastcodec.SaslHandshake, 1, "\x00\x05PLAIN", "\x00\x00\x00\x00\x00\x00")
			c.exchange(fastcodec.SaslAuthenticate, 0, "\x00\x00\x00\x00", "\x00\x3a\xff\xff\x00\x00\x00\x00")
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newObserved(t, proxy.Options{})
			c.exchange(fastcodec.Heartbeat, 0, "", "")
			odd(c)
			if err := <-c.done; err == nil {
				t.Error("the connection ended without an error")
			}
			go c.client.Write(requestFrame(fastcodec.DeleteTopics, 0, 3, ""))
			if got, _ := io.ReadAll(c.broker); len(got) > 0 {
				t.Errorf("the broker got %x", got)
			}
		})
	}
}

func TestOnlyObserveWithSASLRefusesRequestsBeforeTheLogin(t *testing.T) {
	c := newObserved(t, proxy.Options{SASL: true})
	go c.client.Write(requestFrame(fastcodec.Vote, 0, 1, ""))
	if got, _ := io.ReadAll(c.broker); len(got) > 0 || <-c.done == nil {
		t.Errorf("the broker got %x, or there was no error", got)
	}
}
