// Package brokertest has the parts of mock brokers: a loop that serves a connection, a scripted broker,
// a network in memory, and certificates.
package brokertest

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
)

// Broker answers ApiVersions and SASL itself, and other requests by Answer.
type Broker struct {
	// Highest lowers the highest version of APIs; -1 hides one.
	Highest map[fastcodec.APIKey]int16
	// Answer returns the body of the response, or nil to send none.
	Answer func(Request) fastcodec.Appender
	// TLS turns on TLS.
	TLS *tls.Config
	// Mechanism is the SASL mechanism that clients must use, if any.
	Mechanism string
	// Token handles a message of the mechanism. An error refuses the client.
	Token func(token string) (challenge string, err error)
	// AuthResponse, unless it is nil, is the body of every SaslAuthenticate response.
	AuthResponse fastcodec.Raw
	// LifetimeMs is the lifetime of a SASL session. After it, any request but a new login closes the connection.
	LifetimeMs int64
	// Now, unless it is nil, is the clock for that lifetime.
	Now func() time.Time
	// FeaturesEpoch, unless it is 0, is the epoch of the finalized features in ApiVersions.
	FeaturesEpoch int64
}

// Listen calls serve for each connection to the returned address, until the test ends.
func Listen(t testing.TB, serve func(net.Conn)) (address string) {
	t.Helper()
	return Listener(t, serve).Addr().String()
}

// Listener is like Listen but returns the listener, which the test may close.
func Listener(t testing.TB, serve func(net.Conn)) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var work sync.WaitGroup
	t.Cleanup(func() { l.Close(); work.Wait() })
	work.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(t.Context(), func() { conn.Close() })
			work.Go(func() { defer conn.Close(); serve(conn) })
		}
	})
	return l
}

// Pipe is a dial function that connects to the Broker in memory.
func (b *Broker) Pipe(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	go b.Serve(server)
	return client, nil
}

// Serve serves a connection. Like Kafka, it closes it after anything unexpected.
func (b *Broker) Serve(conn net.Conn) {
	defer conn.Close()
	if b.TLS != nil {
		conn = tls.Server(conn, b.TLS)
	}
	s := session{Broker: b, conn: conn, admitted: b.Mechanism == ""}
	serveFrames(conn, s.respond)
}

type session struct {
	*Broker
	conn      net.Conn
	admitted  bool
	expires   time.Time // zero if the session doesn't
	bareToken bool      // the next frame is a token without a header
}

func (s *session) respond(dst, payload []byte) ([]byte, error) {
	if s.bareToken {
		challenge, err := s.Token(string(payload))
		if err != nil {
			return nil, err
		}
		s.bareToken, s.admitted = false, true
		return fastcodec.AppendFrame(dst, []byte(challenge))
	}
	h, body, err := fastcodec.ParseRequest(payload)
	if err != nil {
		return nil, err
	}
	reply := h.Reply()
	var answer fastcodec.Appender
	switch served := h.Version() <= s.highest(h.Key()); {
	case h.Key() == fastcodec.APIVersions && !served:
		reply.Version, answer = 0, &apiversions.ResponseData{ErrorCode: fastcodec.CodeUnsupportedVersion}
	case !served:
		return nil, fastcodec.ErrVersion
	case h.Key() == fastcodec.APIVersions:
		answer = s.versions()
	case h.Key() == fastcodec.SaslHandshake:
		answer = s.handshake(body, h.Version())
	case h.Key() == fastcodec.SaslAuthenticate && s.AuthResponse != nil:
		answer = s.AuthResponse
	case h.Key() == fastcodec.SaslAuthenticate:
		answer = s.authenticate(body, h.Version())
	case !s.admitted, !s.expires.IsZero() && s.now().After(s.expires):
		return nil, net.ErrClosed
	default:
		if answer = s.Answer(Request{h, body, s.conn}); answer == nil {
			return dst, nil
		}
	}
	return fastcodec.AppendResponse(dst, reply, answer)
}

func (b *Broker) now() time.Time {
	if b.Now != nil {
		return b.Now()
	}
	return time.Now()
}

func (b *Broker) highest(key fastcodec.APIKey) int16 {
	highest, ok := b.Highest[key]
	if !ok {
		_, highest, _ = key.Versions()
	}
	return highest
}

func (b *Broker) versions() fastcodec.Appender {
	resp := apiversions.NewResponseData()
	resp.FinalizedFeaturesEpoch = cmp.Or(b.FeaturesEpoch, -1)
	for key := range fastcodec.APIKeys() {
		if highest := b.highest(key); highest >= 0 {
			resp.APIKeys = append(resp.APIKeys, apiversions.ResponseAPIKeyData{APIKey: key, MaxVersion: highest})
		}
	}
	return &resp
}

func (s *session) handshake(body []byte, version int16) fastcodec.Appender {
	resp := &saslhandshake.ResponseData{Mechanisms: [][]byte{[]byte(s.Mechanism)}}
	if name, _ := fastcodec.ConsumeString(body); s.Mechanism == "" {
		resp.ErrorCode = fastcodec.CodeIllegalSaslState
	} else if string(name) != s.Mechanism {
		resp.ErrorCode = fastcodec.CodeUnsupportedSaslMechanism
	}
	s.bareToken = version == 0
	return resp
}

func (s *session) authenticate(body []byte, version int16) fastcodec.Appender {
	var req saslauthenticate.Request
	challenge, err := "", req.Parse(body, version)
	if err == nil {
		challenge, err = s.Token(string(req.AuthBytes()))
	}
	if s.admitted = err == nil; !s.admitted {
		return &saslauthenticate.ResponseData{ErrorCode: fastcodec.CodeSaslAuthenticationFailed, ErrorMessage: []byte(err.Error())}
	}
	if s.LifetimeMs > 0 {
		s.expires = s.now().Add(time.Duration(s.LifetimeMs) * time.Millisecond)
	}
	return &saslauthenticate.ResponseData{AuthBytes: []byte(challenge), SessionLifetimeMs: s.LifetimeMs}
}
