package embedding

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// writeFiles writes the files of OptionsWithTLS to a new working directory. It returns the roots for clients.
func writeFiles(t *testing.T, brokerCA []byte) *x509.CertPool {
	t.Chdir(t.TempDir())
	cert, key := brokertest.Certificate(t, "proxy", "kafka.example")
	for name, data := range map[string][]byte{"proxy.pem": cert, "proxy.key": key, "broker-ca.pem": brokerCA} {
		check(os.WriteFile(name, data, 0o600))
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cert)
	return roots
}

// startSecureBroker starts a broker with TLS and a login, and returns its address and certificate.
func startSecureBroker(t *testing.T) (address string, cert []byte) {
	cert, key := brokertest.Certificate(t, "broker")
	return brokertest.Listen(t, (&brokertest.Broker{
		TLS:       &tls.Config{Certificates: []tls.Certificate{must(tls.X509KeyPair(cert, key))}},
		Mechanism: "PLAIN",
		Token:     brokertest.Accept("\x00alice\x00secret"),
		Answer: func(req brokertest.Request) fastcodec.Appender {
			at := req.Conn.LocalAddr().(*net.TCPAddr)
			d := metadata.NewResponseData()
			d.Brokers = []metadata.ResponseBrokerData{{NodeID: 1, Host: []byte(at.IP.String()), Port: int32(at.Port)}}
			return &d
		},
	}).Serve), cert
}

// startSecureServer starts a Server with OptionsWithTLS on free local ports, and returns the first.
func startSecureServer(t *testing.T, h *proxy.Handler, broker string) int32 {
	o := must(OptionsWithTLS(h))
	o.Listen, o.Ports, o.Bootstrap, o.Logger = "127.0.0.1:0", proxy.PortRange{}, []string{broker}, slog.New(slog.DiscardHandler)
	s := must(proxy.NewServer(o))
	check(s.Start())
	t.Cleanup(func() { s.Close() })
	return int32(netip.MustParseAddrPort(s.Addr().String()).Port())
}

// brokerShown logs in at a local port, and returns the broker that Metadata names.
func brokerShown(t *testing.T, port int32, roots *x509.CertPool) (metadata.ResponseBroker, error) {
	c, err := client.Dial(t.Context(), fmt.Sprint("127.0.0.1:", port), client.Options{
		TLS:  &tls.Config{RootCAs: roots, ServerName: "kafka.example"},
		SASL: client.Plain("alice", "secret"),
	})
	if err != nil {
		return metadata.ResponseBroker{}, err
	}
	defer c.Close()
	var resp metadata.Response
	if err := c.Do(t.Context(), new(metadata.RequestData), &resp); err != nil {
		return metadata.ResponseBroker{}, err
	}
	return resp.Brokers().At(0), nil
}

func TestServerWithTLSLeadsToTheBrokerAndKnowsTheUser(t *testing.T) {
	broker, cert := startSecureBroker(t)
	roots := writeFiles(t, cert)
	var h proxy.Handler
	var byAlice atomic.Int32
	h.HandleRequest(fastcodec.Metadata, func(r *proxy.Request) {
		if r.Session().Principal().Name == "alice" {
			byAlice.Add(1)
		}
	})
	shown := must(brokerShown(t, startSecureServer(t, &h, broker), roots))
	again := must(brokerShown(t, shown.Port(), roots))
	if string(shown.Host()) != "kafka.example" || again.Port() != shown.Port() || byAlice.Load() != 2 {
		t.Errorf("the broker is shown at %s:%d, then at port %d; %d requests by alice", shown.Host(), shown.Port(), again.Port(), byAlice.Load())
	}
}

func TestServerWithTLSRefusesABrokerOfAnotherCA(t *testing.T) {
	broker, _ := startSecureBroker(t)
	other, _ := brokertest.Certificate(t, "other")
	roots := writeFiles(t, other)
	if _, err := brokerShown(t, startSecureServer(t, nil, broker), roots); err == nil {
		t.Error("the client has reached the broker")
	}
}

func TestCAFileWithoutACertificateIsAnError(t *testing.T) {
	writeFiles(t, []byte("no PEM"))
	if _, err := OptionsWithTLS(nil); err == nil || !strings.Contains(err.Error(), "broker-ca.pem") {
		t.Errorf("got %v, want an error that names the file", err)
	}
}
