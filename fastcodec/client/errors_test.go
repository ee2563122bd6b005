package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func TestWrongPeerGivesOneLineWithTheCause(t *testing.T) {
	says := func(text string) string {
		return brokertest.Listen(t, func(conn net.Conn) {
			io.WriteString(conn, text)
			io.Copy(io.Discard, conn)
		})
	}
	broker := func(b brokertest.Broker) string {
		b.Answer, b.Token = echo, brokertest.Accept("\x00alice\x00right")
		return brokertest.Listen(t, b.Serve)
	}
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	config := brokertest.TLS(t)
	plain, secure, sasl := broker(brokertest.Broker{}), broker(brokertest.Broker{TLS: config}), broker(brokertest.Broker{Mechanism: "PLAIN"})
	login, none := client.Options{SASL: client.Plain("alice", "hunter2")}, client.Options{}
	// These connect outside of the short timeout, which a loaded machine could exceed.
	impatient := func(config *tls.Config) client.Options {
		return client.Options{TLS: config, Timeout: 100 * time.Millisecond, DialFunc: dialPatiently}
	}
	for _, tt := range []struct {
		name, address string
		options       client.Options
		want          string
	}{
		{"wrong password", sasl, login, `SASL_AUTHENTICATION_FAILED`},
		{"no SASL", sasl, none, "may expect SASL"},
		{"unexpected SASL", plain, login, "doesn't expect SASL"},
		{"other mechanism", broker(brokertest.Broker{Mechanism: "GSSAPI"}), login, `offers ["GSSAPI"]`},
		{"TLS to plaintext", plain, client.Options{TLS: config}, "may be plaintext"},
		{"TLS to text", says("HTTP/1.1 400"), client.Options{TLS: config}, `plaintext, and its answer begins "HTTP/"`},
		{"plaintext to TLS", secure, none, "may expect TLS"},
		{"TLS alert", says("\x15\x03\x03\x00\x02\x02\x50"), none, "expects TLS"},
		{"unknown CA", secure, client.Options{TLS: &tls.Config{RootCAs: x509.NewCertPool()}}, x509.UnknownAuthorityError{}.Error()},
		{"HTTP", web.Listener.Addr().String(), none, "HTTP server"},
		{"SSH", says("SSH-2.0\r\n"), none, `text that begins "SSH-"`},
		{"silence", says(""), impatient(nil), context.DeadlineExceeded.Error()},
		{"silence in TLS", says(""), impatient(config), "no response before the timeout"},
		{"90 MB that never come", says("\x05\x5d\x4a\x80\x00\x00\x00\x01"), impatient(nil), context.DeadlineExceeded.Error()},
		{"correlation id", says("\x00\x00\x00\x04\x00\x00\x00\x63"), none, "wrong correlation id 99, want 1"},
		{"2 GB", says("\x7f\xff\xff\xff"), none, "2147483647 bytes exceeds the limit of 104857600"},
		{"own limit", plain, client.Options{MaxResponse: 100}, "exceeds the limit of 100"},
		{"empty frame", says("\x00\x00\x00\x00"), none, "CorrelationId: needs 4 bytes"},
		{"no body", says("\x00\x00\x00\x04\x00\x00\x00\x01"), none, "ErrorCode: needs 2 bytes"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			c, err := client.Dial(t.Context(), tt.address, tt.options)
			if err == nil {
				defer c.Close()
				err = ping(t.Context(), c, "group")
			}
			runtime.ReadMemStats(&after)
			wantError(t, err, tt.want)
			if err != nil && strings.Contains(err.Error(), "hunter2") {
				t.Errorf("error %q has the password", err)
			}
			if n := after.TotalAlloc - before.TotalAlloc; n > 4<<20 {
				t.Errorf("allocated %d bytes", n)
			}
		})
	}
}

func dialPatiently(_ context.Context, network, address string) (net.Conn, error) {
	return net.Dial(network, address)
}
