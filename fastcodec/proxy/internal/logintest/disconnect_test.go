package logintest

import (
	"bytes"
	"crypto/tls"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func (r *rig) disconnect(user string) int {
	return r.server.Disconnect(func(p proxy.Principal) bool { return p.Name == user })
}

func TestDisconnectEndsOnlyThatUser(t *testing.T) {
	run(t, func(r *rig) {
		r.start(proxy.Options{Handler: r.logins()})
		alice, again, bob := r.connect(front).logIn("alice"), r.connect(portFor(2)).logIn("alice"), r.connect(front).logIn("bob")
		silent, nameless := r.connect(front), r.connect(front)
		r.must(nameless.tryLogin(1, "PLAIN"))
		if n := r.server.Disconnect(func(p proxy.Principal) bool { return p.Name != "bob" }); n != 2 {
			r.Errorf("Disconnect returns %d, want 2", n)
		}
		if r.disconnect("alice") != 0 || alice.produce() == nil || again.produce() == nil {
			r.Error("alice is still connected")
		}
		r.must(bob.produce())
		r.must(silent.logIn("carol").produce())
		r.must(nameless.step(1, &saslauthenticate.RequestData{AuthBytes: []byte(plain("dave"))}))
		r.must(nameless.produce())
		r.want(&r.log, 1, "Server.Disconnect") // the log leaves out repetitions
	})
}

// A check that accepts alice is about to return when the program removes a user.
func TestDisconnectDuringALogin(t *testing.T) {
	for _, removed := range []string{"alice", "bob"} {
		for _, checker := range []string{"package login", "broker"} {
			for version := range int16(2) {
				runAs(t, removed+"/"+checker, func(r *rig) {
					check := func(string) error {
						r.disconnect(removed)
						return nil
					}
					o := proxy.Options{SASL: true}
					if checker == "broker" {
						r.broker.Mechanism = "PLAIN"
						r.broker.Token = func(token string) (string, error) { return "", check(token) }
					} else {
						o.Handler = r.loginsIf(check)
					}
					r.start(o)
					w := r.connect(front)
					if err := errors.Join(w.tryLogin(version, "PLAIN", plain("alice")), w.produce()); (err != nil) != (removed == "alice") {
						r.Errorf("alice gets %v", err)
					}
				})
			}
		}
	}
}

// The name that Disconnect sees isn't the one that the login ends with.
func TestDisconnectDuringALoginThatAHandlerRenames(t *testing.T) {
	run(t, func(r *rig) {
		r.useMechanism("PLAIN")
		r.start(proxy.Options{SASL: true, Handler: onRequest(fastcodec.SaslAuthenticate, func(req *proxy.Request) {
			req.Replace(&saslauthenticate.RequestData{AuthBytes: []byte(plain("alice"))})
			r.disconnect("alice")
		})})
		if r.connect(front).tryLogin(1, "PLAIN", plain("alias")) == nil {
			r.Error("alice has logged in")
		}
	})
}

func TestDisconnectFromAHandlerForwardsNothingMore(t *testing.T) {
	run(t, func(r *rig) {
		var later list
		removes := onRequest(fastcodec.Produce, func(*proxy.Request) {
			if n := r.disconnect("alice"); n != 1 {
				r.Errorf("Disconnect returns %d", n)
			}
		})
		r.start(proxy.Options{Handler: proxy.Chain(r.logins(), removes, producers(&later))})
		w := r.connect(front).logIn("alice")
		w.Write(append(w.frame(9, orders(0, 1)), w.frame(9, orders(0, 1))...))
		r.want(&r.events, 0, "orders")
		r.want(&later, 0, "alice")
	})
}

func TestDisconnectByCertificate(t *testing.T) {
	for _, when := range []string{"later", "during the handshake"} {
		runAs(t, when, func(r *rig) {
			config := brokertest.TLS(r.T, "alice")
			server := config.Clone()
			server.ClientCAs, server.ClientAuth = config.RootCAs, tls.RequireAndVerifyClientCert
			server.VerifyConnection = func(tls.ConnectionState) error {
				if strings.HasPrefix(when, "during") {
					r.disconnect("CN=alice")
				}
				return nil
			}
			r.startBrokers(1, 2)
			r.startServer(proxy.ServerOptions{TLS: server})
			config.ServerName = "alice"
			w := r.wireOn(tls.Client(r.connect(front).Conn, config))
			if when == "later" {
				r.must(w.produce())
				r.disconnect("CN=alice")
			}
			if w.produce() == nil {
				r.Error("alice is still connected")
			}
		})
	}
}

// alice's handshake ended a minute before bob is removed.
func TestDisconnectSeesACertificateBeforeTheFirstRequest(t *testing.T) {
	for _, removed := range []string{"CN=bob", "CN=alice"} {
		runAs(t, removed, func(r *rig) {
			config := brokertest.TLS(r.T, "alice")
			server := config.Clone()
			server.ClientCAs, server.ClientAuth = config.RootCAs, tls.RequireAndVerifyClientCert
			r.startBrokers(1, 2)
			r.startServer(proxy.ServerOptions{TLS: server})
			config.ServerName = "alice"
			secure := tls.Client(r.connect(front).Conn, config)
			r.must(secure.Handshake())
			w := r.wireOn(secure)
			time.Sleep(time.Minute)
			n := r.disconnect(removed)
			time.Sleep(time.Minute)
			err := w.produce()
			if (err != nil) != (removed == "CN=alice") || (n == 1) != (removed == "CN=alice") {
				r.Errorf("Disconnect = %d, produce: %v", n, err)
			}
		})
	}
}

// Disconnect comes between the two steps of a SCRAM login that a Handler renames.
func TestDisconnectEndsALoginThatAHandlerHasRenamed(t *testing.T) {
	run(t, func(r *rig) {
		r.useMechanism("SCRAM-SHA-256")
		var names list
		renames := onRequest(fastcodec.SaslAuthenticate, func(req *proxy.Request) {
			if bytes.Contains(req.Body(), []byte("n=alias")) {
				req.Replace(&saslauthenticate.RequestData{AuthBytes: []byte("n,,n=alice,r=a")})
			}
		})
		r.start(proxy.Options{SASL: true, Handler: proxy.Chain(renames, producers(&names))})
		w := r.connect(front)
		r.must(w.tryLogin(1, "SCRAM-SHA-256", "n,,n=alias,r=a"))
		n := r.disconnect("alice")
		w.step(1, &saslauthenticate.RequestData{AuthBytes: []byte("c=biws,r=ab,p=cA==")})
		if w.produce() == nil {
			r.Error("Disconnect returned", n, "and this user produces:", names.with(""))
		}
	})
}
