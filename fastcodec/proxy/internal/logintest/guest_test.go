package logintest

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// These clients know the port for a broker from before the Server's start. A producer with acks 0 sends
// its records as soon as it has logged in, and never again.

func TestServerBehindPackageLoginFindsTheBrokersByItself(t *testing.T) {
	run(t, func(r *rig) {
		r.start(proxy.Options{Handler: proxy.Chain(proxy.Chain(r.logins()), proxy.DenyTopics("ledger"))})
		r.connect(portFor(2)).logIn("alice").put(9, orders(0, 1))
		r.want(&r.events, 1, "orders at 2")
	})
}

// The Handler reads the tokens, but the brokers check them.
func TestServerAsksNoBrokerThatNeedsALogin(t *testing.T) {
	run(t, func(r *rig) {
		h := onRequest(proxy.AnyAPI, func(*proxy.Request) {})
		h.SASL = true
		r.useMechanism("PLAIN")
		r.start(proxy.Options{Handler: proxy.Chain(h)})
		time.Sleep(time.Minute)
		r.must(r.connect(front).logIn("alice").produce())
		r.want(&r.log, 0, "WARN")
	})
}

// acceptsAll is a Handler of a program's own that answers logins.
func acceptsAll() *proxy.Handler {
	h := onRequest(fastcodec.SaslHandshake, func(r *proxy.Request) { r.Answer(new(saslhandshake.ResponseData)) })
	h.HandleRequest(fastcodec.SaslAuthenticate, func(r *proxy.Request) { r.Answer(new(saslauthenticate.ResponseData)) })
	return h
}

// guestLogins are the ways in which a guest's login can end.
var guestLogins = []struct {
	name      string
	version   int16
	mechanism string
	tokens    []string
	handler   func() *proxy.Handler
	local     bool // the Handler answers it
}{
	{"forwarded", 1, "PLAIN", []string{plain("alice")}, nil, false},
	{"two steps", 1, "SCRAM-SHA-256", []string{"n,,n=alice,r=a", "c=biws,r=ab,p=cA=="}, nil, false},
	{"Kerberos", 1, "GSSAPI", []string{ticket, wrapped}, nil, false},
	{"unknown mechanism, with a lifetime", 1, "AWS_MSK_IAM", []string{"{}"}, nil, false},
	{"bare", 0, "PLAIN", []string{plain("alice")}, nil, false},
	{"bare, through a Handler", 0, "PLAIN", []string{plain("alice")}, func() *proxy.Handler { return onRequest(proxy.AnyAPI, func(*proxy.Request) {}) }, false},
	{"answered", 1, "PLAIN", []string{plain("alice")}, acceptsAll, true},
	{"bare and answered", 0, "PLAIN", []string{plain("alice")}, acceptsAll, true},
}

// forGuestLogins runs a test for each of guestLogins. logIn connects to the port for a broker.
func forGuestLogins(t *testing.T, f func(r *rig, o proxy.Options, logIn func(node int) (*wire, error))) {
	for _, l := range guestLogins {
		runAs(t, l.name, func(r *rig) {
			o := proxy.Options{SASL: true}
			if l.handler != nil {
				o.Handler = l.handler()
			}
			if !l.local {
				r.useMechanism(l.mechanism)
			}
			if l.mechanism == "AWS_MSK_IAM" {
				r.broker.LifetimeMs = time.Hour.Milliseconds()
			}
			f(r, o, func(node int) (*wire, error) {
				w := r.connect(portFor(node))
				return w, w.tryLogin(l.version, l.mechanism, l.tokens...)
			})
		})
	}
}

func TestNoLoginSucceedsAtTheWrongBroker(t *testing.T) {
	forGuestLogins(t, func(r *rig, o proxy.Options, logIn func(int) (*wire, error)) {
		r.start(o)
		if _, err := logIn(2); !errors.Is(err, syscall.ECONNRESET) {
			r.Fatalf("the first login gets %v, want a reset", err)
		}
		w, err := logIn(2)
		r.must(err)
		w.put(9, orders(0, 1))
		r.want(&r.events, 1, "orders at 2")
		r.want(&r.log, 0, "WARN")
	})
}

func TestNoLoginSucceedsAtAStandIn(t *testing.T) {
	forGuestLogins(t, func(r *rig, o proxy.Options, logIn func(int) (*wire, error)) {
		r.startBrokers(1)
		r.startServer(proxy.ServerOptions{Options: o, Brokers: map[int32]string{2: brokerAt(2)}})
		if _, err := logIn(2); !errors.Is(err, syscall.ECONNRESET) {
			r.Fatalf("got %v, want a reset", err)
		}
	})
}

// Without a login, ApiVersions is all that precedes records with acks 0. Broker 2 is down, and broker 1 is slow to name it.
func TestNoAPIVersionsSucceedsAtTheWrongBroker(t *testing.T) {
	for name, known := range map[string]map[int32]string{"unknown": nil, "known": {2: brokerAt(2)}} {
		runAs(t, name, func(r *rig) {
			r.broker.Answer = func(brokertest.Request) fastcodec.Appender {
				time.Sleep(time.Minute)
				return nil
			}
			r.startBrokers(1)
			r.startServer(proxy.ServerOptions{Brokers: known})
			_, err := client.Dial(r.Context(), portFor(2), client.Options{DialFunc: r.Dial})
			if !errors.Is(err, syscall.ECONNRESET) {
				r.Fatalf("got %v, want a reset", err)
			}
		})
	}
}

// Broker 3 has left the cluster, and the client knows no other port.
func TestPortOfAFormerBrokerAnswersMetadata(t *testing.T) {
	forGuestLogins(t, func(r *rig, o proxy.Options, logIn func(int) (*wire, error)) {
		var observed list
		o.Observe = func(x proxy.Exchange) { observed.add(fmt.Sprint(x.Key, " answered=", x.Answered)) }
		r.start(o)
		w, err := logIn(3)
		r.must(err)
		var resp metadata.Response
		r.must(resp.Parse(w.call(12, new(metadata.NewRequestData())), 12))
		if resp.Brokers().Len() != 2 {
			r.Errorf("%d brokers", resp.Brokers().Len())
		}
		r.want(&observed, 1, "Metadata")
		if r.broker.Mechanism != "" {
			r.want(&observed, 0, "answered=true")
		}
	})
}

func TestGuestLearnsThatItsPasswordIsWrong(t *testing.T) {
	run(t, func(r *rig) {
		r.useMechanism("PLAIN")
		r.start(proxy.Options{SASL: true})
		if err := r.connect(portFor(2)).tryLogin(1, "PLAIN", "\x00alice\x00wrong"); !errors.Is(err, fastcodec.CodeSaslAuthenticationFailed.Err()) {
			r.Fatal(err)
		}
	})
}

// Another client's Metadata names the broker while the guest's password is being checked.
func TestGuestThatIsDismissedDuringItsLoginGetsNoSuccess(t *testing.T) {
	run(t, func(r *rig) {
		r.broker.Mechanism = "PLAIN"
		r.broker.Token = func(token string) (string, error) {
			if token == plain("alice") {
				time.Sleep(2 * time.Second)
			}
			return "", nil
		}
		r.start(proxy.Options{SASL: true})
		other := r.connect(front).logIn("bob")
		question := other.frame(12, new(metadata.NewRequestData()))
		time.AfterFunc(time.Second, func() { other.Write(question) })
		if err := r.connect(portFor(2)).tryLogin(1, "PLAIN", plain("alice")); !errors.Is(err, syscall.ECONNRESET) {
			r.Fatalf("got %v, want a reset", err)
		}
	})
}
