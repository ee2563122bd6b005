package basics

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"math/big"
	"net"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
)

// A heldConn counts its writes, and keeps them in held unless that is nil.
type heldConn struct {
	net.Conn
	held   *bytes.Buffer
	writes atomic.Int32
}

func (c *heldConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	if c.held != nil {
		return c.held.Write(p)
	}
	return c.Conn.Write(p)
}

// A tlsClient has finished its handshake with ServeTLS. What it writes is held until deliver.
type tlsClient struct {
	*tls.Conn
	below, server *heldConn
	frames        *fastcodec.Reader
	keyLog        bytes.Buffer
	ended         chan error
}

func connectTLS(t *testing.T, version uint16) *tlsClient {
	public, private, err := ed25519.GenerateKey(nil)
	check(err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	cert := must(x509.CreateCertificate(rand.Reader, template, template, public, private))
	config := &tls.Config{
		Certificates:                []tls.Certificate{{PrivateKey: private, Certificate: [][]byte{cert}}},
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close() })
	check(near.SetDeadline(time.Now().Add(time.Minute)))
	c := &tlsClient{below: &heldConn{Conn: near}, server: &heldConn{Conn: far}, ended: make(chan error, 1)}
	go func() { c.ended <- newServer().ServeTLS(c.server, config) }()
	c.Conn = tls.Client(c.below, &tls.Config{InsecureSkipVerify: true, MaxVersion: version, KeyLogWriter: &c.keyLog})
	check(c.Handshake())
	c.server.writes.Store(0)
	c.below.held = new(bytes.Buffer)
	c.frames = fastcodec.NewReader(c.Conn, fastcodec.Limits{})
	return c
}

// deliver writes the held bytes at once, and expects the responses with the correlation ids 0 to n-1.
func (c *tlsClient) deliver(t *testing.T, n int32) {
	t.Helper()
	go c.below.Conn.Write(bytes.Clone(c.below.held.Bytes()))
	for want := range n {
		frame, err := c.frames.Next()
		if err != nil {
			t.Fatalf("response %d: %v", want, err)
		}
		if id := int32(binary.BigEndian.Uint32(frame.Payload())); id != want {
			t.Fatalf("response %d has the correlation id %d", want, id)
		}
		frame.Release()
	}
}

// Twelve requests arrive at once, each in its own TLS record. Whatever follows, all are answered.
func TestServeTLSAnswersQueuedRequestsTogether(t *testing.T) {
	halfFrame := []byte{0, 0, 0, 9, 0}
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for _, end := range []struct {
			name       string
			then       []byte
			cut        int // bytes that are missing from the last record
			closeWrite bool
			err        error // nil if the server waits
		}{
			{name: "nothing"},
			{name: "half a frame", then: halfFrame},
			{name: "half a record", then: halfFrame, cut: 3},
			{name: "a bad request", then: []byte{0, 0, 0, 1, 0}, err: fastcodec.ErrShort},
			{name: "a bad size", then: []byte{0xff, 0, 0, 0}, err: fastcodec.ErrFrameSize},
			{name: "the end", closeWrite: true, err: io.EOF},
		} {
			t.Run(tls.VersionName(version)+" then "+end.name, func(t *testing.T) {
				c := connectTLS(t, version)
				for id := range int32(12) {
					check(Ask(c, new(describequorum.RequestData), 2, id))
				}
				must(c.Write(end.then))
				c.below.held.Truncate(c.below.held.Len() - end.cut)
				if end.closeWrite {
					check(c.CloseWrite())
					check(c.SetWriteDeadline(time.Time{})) // CloseWrite has set it
				}
				c.deliver(t, 12)
				if n := c.server.writes.Load(); n > 3 { // package tls may need two reads, and may have sent its last alert
					t.Errorf("%d writes", n)
				}
				if end.err != nil {
					if _, err := c.frames.Next(); err != io.EOF {
						t.Errorf("the client reads %v", err)
					}
					if err := <-c.ended; !errors.Is(err, end.err) {
						t.Errorf("ServeTLS returned %v, want %v", err, end.err)
					}
				}
			})
		}
	}
}

// A sealer makes records of TLS 1.3 with AES-128-GCM, as in RFC 8446, sections 5.2 and 7.
// Package tls has no way to start a key update.
type sealer struct {
	secret   []byte
	sequence byte
}

func (s *sealer) expand(label string, size int) []byte {
	label = "tls13 " + label
	info := slices.Concat([]byte{0, byte(size), byte(len(label))}, []byte(label), []byte{0})
	return must(hkdf.Expand(sha256.New, s.secret, string(info), size))
}

func (s *sealer) record(contentType byte, content []byte) []byte {
	aead := must(cipher.NewGCM(must(aes.NewCipher(s.expand("key", 16)))))
	nonce := s.expand("iv", 12)
	nonce[11] ^= s.sequence
	s.sequence++
	plain := append(bytes.Clone(content), contentType)
	header := binary.BigEndian.AppendUint16([]byte{23, 3, 3}, uint16(len(plain)+aead.Overhead()))
	return aead.Seal(bytes.Clone(header), nonce, plain, header)
}

// keyUpdate returns the record that changes the client's key, and asks the server to change its own.
func (s *sealer) keyUpdate() []byte {
	record := s.record(22, []byte{24, 0, 0, 1, 1})
	*s = sealer{secret: s.expand("traffic upd", sha256.Size)}
	return record
}

func TestServeTLSLosesNoResponseAcrossAKeyUpdate(t *testing.T) {
	c := connectTLS(t, tls.VersionTLS13)
	if c.ConnectionState().CipherSuite != tls.TLS_AES_128_GCM_SHA256 {
		t.Skip("package tls prefers another cipher on this processor")
	}
	logged := regexp.MustCompile(`CLIENT_TRAFFIC_SECRET_0 \w+ (\w+)`).FindStringSubmatch(c.keyLog.String())
	s := sealer{secret: must(hex.DecodeString(logged[1]))}
	requests := asked(12)
	size := len(requests) / 12
	// The key changes between two requests, within one, and after the last.
	for _, piece := range [][]byte{requests[:4*size], requests[4*size : 8*size+9], requests[8*size+9:]} {
		c.below.held.Write(s.record(23, piece))
		c.below.held.Write(s.keyUpdate())
	}
	c.deliver(t, 12)
	if n := c.server.writes.Load(); n < 2 { // one key update may answer several
		t.Errorf("%d writes, want the server's key update and the responses", n)
	}
}
