package proxy

import (
	"bytes"
	"crypto/tls"
	"net"
	"sync/atomic"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// TestSNIWithFinalDot: clients are told a name with the dot, and send it without.
func TestSNIWithFinalDot(t *testing.T) {
	cert, roots := certificate(t, "*.kafka.test")
	for _, advertise := range []string{"b{node}.kafka.test.:9093", "b{node}.kafka.test."} {
		var expected atomic.Int32
		second := clusterBroker(t, nil, func() []address { return nil }, &expected).Addr().(*net.TCPAddr)
		nodes := []address{{"internal.test", 1}, {second.IP.String(), int32(second.Port)}}
		seed := clusterBroker(t, nil, func() []address { return nodes }, new(atomic.Int32))
		s, log := startServer(t, ServerOptions{Bootstrap: []string{seed.Addr().String()}, SNI: true, Advertise: advertise, TLS: &tls.Config{Certificates: []tls.Certificate{cert}}})
		dial := func(name string) net.Conn {
			return tls.Client(connect(t, s.Addr()), &tls.Config{ServerName: name, RootCAs: roots})
		}
		answer := ask(t, dial("any.kafka.test."), request(fastcodec.Metadata, 1, 1, "me", askAll...))
		if !bytes.Contains(answer, []byte("b2.kafka.test.")) {
			t.Errorf("%s: Metadata is %q", advertise, answer)
		}
		ask(t, dial("b2.kafka.test."), versionsRequest(t, 2))
		if expected.Load() != 2 {
			t.Errorf("%s: the request didn't reach broker 2", advertise)
		}
		if n := log.count("old librdkafka"); n != 1 {
			t.Errorf("%s: %d warnings about librdkafka, want 1", advertise, n)
		}
	}
}

// TestSNIWithOnlyAFinalDot: Java removes the dot, and sends no name that has a single label.
func TestSNIWithOnlyAFinalDot(t *testing.T) {
	_, log := startServer(t, ServerOptions{Bootstrap: []string{"seed.test:1"}, DialFunc: new(testNetwork).dial, SNI: true, TLS: &tls.Config{}, Advertise: "b{node}."})
	if n := log.count("Java clients send no server name"); n != 1 {
		t.Errorf("%d warnings about Java, want 1", n)
	}
}

func TestSNIWithoutFinalDotGetsNoWarning(t *testing.T) {
	_, log := startServer(t, ServerOptions{Bootstrap: []string{"seed.test:1"}, DialFunc: new(testNetwork).dial, SNI: true, TLS: &tls.Config{}, Advertise: "b{node}.kafka.test"})
	if n := log.count("final dot"); n != 0 {
		t.Errorf("%d warnings about a final dot, want none", n)
	}
}
