package main

import (
	"bytes"
	"context"
	"net"
	"sync"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/streamsgroupdescribe"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// A rig is the gateway in front of a broker that sends prepared responses. It has no sockets.
type rig struct {
	*proxy.Proxy
	mu       sync.Mutex
	response []byte // the body of the next ones
	received []byte // the bodies of the requests since
}

func newRig(t *testing.T, rate int, sources ...keySource) *rig {
	o, err := options(t.Context(), demoPasswords, rate, sources)
	if err != nil {
		t.Fatal(err)
	}
	p, err := proxy.New(o)
	if err != nil {
		t.Fatal(err)
	}
	return &rig{Proxy: p}
}

// prepare sets the broker's response, and returns what it has received since the last call.
func (r *rig) prepare(response []byte) (received []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	received, r.received, r.response = r.received, nil, response
	return received
}

func (r *rig) dialBroker(context.Context) (net.Conn, error) {
	near, far := net.Pipe()
	go func() {
		for frames := fastcodec.NewReader(far, fastcodec.Limits{}); ; {
			f, err := frames.Next()
			if err != nil {
				far.Close()
				return
			}
			h, body, _ := fastcodec.ParseRequest(f.Payload())
			r.mu.Lock()
			var answer fastcodec.Appender = new(fastcodec.Raw(r.response))
			if h.Key() == fastcodec.StreamsGroupDescribe && h.CorrelationID() != int32(h.Key()) { // from Permit, not from exchange
				answer = &streamsgroupdescribe.ResponseData{Groups: []streamsgroupdescribe.ResponseGroupData{{ErrorCode: fastcodec.CodeGroupIDNotFound}}}
			} else {
				r.received = append(r.received, body...)
			}
			out, _ := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: h.Key(), Version: h.Version(), CorrelationID: h.CorrelationID()}, answer)
			r.mu.Unlock()
			f.Release()
			far.Write(out)
		}
	}()
	return near, nil
}

// connect returns a connection that has sent a token of SASL PLAIN, unless that is empty.
func (r *rig) connect(t *testing.T, token string) net.Conn {
	near, far := net.Pipe()
	go r.ServeConn(t.Context(), far, r.dialBroker)
	if token != "" {
		logIn(t, near, token)
	}
	return near
}

// logIn sends a token of SASL PLAIN.
func logIn(t *testing.T, c net.Conn, token string) {
	exchange(t, c, fastcodec.SaslHandshake, 1, []byte("\x00\x05PLAIN"))
	exchange(t, c, fastcodec.SaslAuthenticate, 0, append([]byte{0, 0, 0, byte(len(token))}, token...))
}

const aliceToken = "\x00alice\x00alice-secret"

// exchange returns the body of the response to a request, or nil if the connection ends.
func exchange(t *testing.T, c net.Conn, key fastcodec.APIKey, version int16, body []byte) []byte {
	t.Helper()
	out, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: key, Version: version, CorrelationID: int32(key)}, new(fastcodec.Raw(body)))
	if err != nil {
		t.Fatal(err)
	}
	c.Write(out)
	f, err := fastcodec.NewReader(c, fastcodec.Limits{}).Next()
	if err != nil {
		return nil
	}
	defer f.Release()
	if _, body, err = fastcodec.ParseResponse(f.Payload(), key, version); err != nil {
		t.Fatal(err)
	}
	return bytes.Clone(body)
}

func encode(t *testing.T, m fastcodec.Appender, version int16) []byte {
	t.Helper()
	body, err := m.AppendTo(nil, version)
	if err != nil {
		t.Fatal(err)
	}
	return body
}
