package proxy

import (
	"net"
	"sync/atomic"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
)

// startNodeThatOnlyLists starts a node that lists some APIs, and hangs up at any other request than
// ApiVersions. hangUps counts that.
func startNodeThatOnlyLists(t *testing.T, keys ...fastcodec.APIKey) (_ *testBroker, hangUps *atomic.Int32) {
	versions := apiversions.NewResponseData()
	for _, key := range keys {
		versions.APIKeys = append(versions.APIKeys, apiversions.ResponseAPIKeyData{APIKey: key, MaxVersion: 2})
	}
	hangUps = new(atomic.Int32)
	return startBroker(t, func(c net.Conn) {
		answers(func(key fastcodec.APIKey, version int16, _ []byte) []byte {
			if key != fastcodec.APIVersions {
				hangUps.Add(1)
				c.Close()
				return nil
			}
			body, _ := versions.AppendTo(nil, version)
			return body
		})(c)
	}), hangUps
}

func TestControllerInBootstrapIsNamedInTheLog(t *testing.T) {
	controller, hangUps := startNodeThatOnlyLists(t, fastcodec.DescribeQuorum)
	b := startMovable(t, "one.test")
	b.hosts.Store("seed.test:1", controller.Addr())
	_, log := startServer(t, b.options())
	eventually(t, "discovery is repeated", func() bool { return controller.accepted.Load() >= 4 })
	for text, want := range map[string]int{"seed.test:1 is a controller": 1, "ControllerAddresses": 1, "TLS": 0} {
		if got := log.count(text); got != want {
			t.Errorf("the log has %q %d times, want %d", text, got, want)
		}
	}
	if n := hangUps.Load(); n != 1 {
		t.Errorf("the controller got %d Metadata requests, want 1", n)
	}
	b.hosts.Store("seed.test:1", b.Addr()) // a broker gets the address
	portOf(t, log, "one.test")
}

func TestBrokerThatHangsUpIsNotCalledAController(t *testing.T) {
	wantsLogin, _ := startNodeThatOnlyLists(t, fastcodec.DescribeQuorum, fastcodec.Metadata)
	mock, _ := startNodeThatOnlyLists(t, fastcodec.Produce)
	wantsTLS := startBroker(t, func(c net.Conn) { c.Read(make([]byte, 100)) })
	for _, b := range []*testBroker{wantsLogin, wantsTLS, mock} {
		_, log := startServer(t, ServerOptions{Bootstrap: []string{b.Addr().String()}})
		eventually(t, "a warning", func() bool { return log.count("brokers not known yet") > 0 })
		if log.count("controller") > 0 || log.count("the peer closed the connection") == 0 {
			t.Error("the log names a controller, or lacks the cause")
		}
	}
}
