package logintest

import (
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// Tokens of Kerberos: the first, and the one in which each side wraps its last message.
const (
	ticket  = "\x60ticket"
	wrapped = "\x05\x04wrapped"
)

// namelessLogins are logins in which the proxy can't read the user's name.
var namelessLogins = []struct {
	name, mechanism string
	tokens          []string
	raw             proxy.Principal
}{
	{"opaque token", "OAUTHBEARER", []string{bearer("2YotnFZF")}, proxy.Principal{Mechanism: "OAUTHBEARER"}},
	{"delegation token", "SCRAM-SHA-256", []string{"n,,n=token1,r=a,tokenauth=true", "c=biws,r=ab,p=cA=="}, proxy.Principal{Mechanism: "SCRAM-SHA-256", Name: "token1", Token: true}},
	{"Kerberos", "GSSAPI", []string{ticket, wrapped}, proxy.Principal{}},
	{"unknown mechanism", "AWS_MSK_IAM", []string{"{}"}, proxy.Principal{}},
}

// useMechanism makes the brokers take the logins of a mechanism.
func (r *rig) useMechanism(name string) {
	r.broker.Mechanism = name
	r.broker.Token = func(token string) (string, error) {
		if token == ticket {
			return wrapped, nil
		}
		return r.checkToken(token)
	}
}

func TestRuleThatAsksForAMissingNameRefusesTheClient(t *testing.T) {
	// Each of these would let the client pass.
	rules := map[string]func(ask func(*proxy.Session)) proxy.Options{
		"Permit": func(ask func(*proxy.Session)) proxy.Options {
			return proxy.Options{Handler: proxy.Permit(func(s *proxy.Session, _ layout.Action) bool { ask(s); return true })}
		},
		"Authorize": func(ask func(*proxy.Session)) proxy.Options {
			return proxy.Options{Handler: proxy.Authorize(func(s *proxy.Session, _ fastcodec.APIKey, _ layout.Name) fastcodec.ErrorCode { ask(s); return 0 })}
		},
		"Handler": func(ask func(*proxy.Session)) proxy.Options {
			return proxy.Options{Handler: onRequest(fastcodec.Produce, func(r *proxy.Request) { ask(r.Session()) })}
		},
		"Hold": func(ask func(*proxy.Session)) proxy.Options {
			return proxy.Options{Handler: onRequest(fastcodec.Produce, func(r *proxy.Request) {
				if r.Value == nil {
					r.Value = true
					ask(r.Session())
					go r.Hold()()
				}
			})}
		},
		"EditsFor": func(ask func(*proxy.Session)) proxy.Options {
			return proxy.Options{EditsFor: func(s *proxy.Session) (rewrite.Edits, error) { ask(s); return rewrite.Edits{}, nil }}
		},
	}
	for _, l := range namelessLogins {
		for rule, options := range rules {
			runAs(t, l.name+"/"+rule, func(r *rig) {
				var later list
				o := options(func(s *proxy.Session) {
					if name := s.Principal().Name; name == "" || name == l.raw.Name {
						r.Errorf("the rule gets the name %q", name)
					}
				})
				o.SASL, o.Handler = true, proxy.Chain(o.Handler, onRequest(fastcodec.Produce, func(*proxy.Request) { later.add("called") }))
				r.useMechanism(l.mechanism)
				r.start(o)
				w := r.connect(front)
				r.must(w.tryLogin(1, l.mechanism, l.tokens...))
				if w.produce() == nil {
					r.Error("the client is served")
				}
				w.Close()
				r.want(&r.events, 0, "orders")
				r.want(&later, 0, "called")
				r.want(&r.log, 1, "RawPrincipal")
			})
		}
	}
}

func TestResponseFunctionThatAsksForAMissingNameWithholdsTheResponse(t *testing.T) {
	run(t, func(r *rig) {
		r.useMechanism("OAUTHBEARER")
		r.start(proxy.Options{SASL: true, Handler: onResponse(fastcodec.Fetch, func(r *proxy.Response) { r.Session().Principal() })})
		w := r.connect(front)
		r.must(w.tryLogin(1, "OAUTHBEARER", bearer("2YotnFZF")))
		if _, err := w.try(12, fetchFor(0)); err == nil {
			r.Error("the client gets the response")
		}
	})
}

func TestProgramThatAsksForNoNameServesEveryLogin(t *testing.T) {
	for _, l := range namelessLogins {
		runAs(t, l.name, func(r *rig) {
			r.useMechanism(l.mechanism)
			r.start(proxy.Options{
				SASL: true,
				Handler: proxy.Chain(proxy.DenyTopics("ledger"), proxy.Permit(func(s *proxy.Session, _ layout.Action) bool {
					return s.RawPrincipal() == l.raw
				})),
				EditsFor: func(*proxy.Session) (rewrite.Edits, error) { return rewrite.Edits{}, nil },
				Observe:  func(proxy.Exchange) {},
			})
			w := r.connect(front)
			r.must(w.tryLogin(1, l.mechanism, l.tokens...))
			time.Sleep(3 * time.Minute) // longer than a login may take
			r.must(w.produce())
			r.disconnect("alice")
			r.must(w.produce())
			r.want(&r.events, 2, "orders")
		})
	}
}

// Before a login and without one, the name is empty, and a rule decides.
func TestRuleGetsAnEmptyNameWithoutALogin(t *testing.T) {
	run(t, func(r *rig) {
		var users list
		r.useMechanism("PLAIN")
		r.start(proxy.Options{SASL: true, Handler: onRequest(proxy.AnyAPI, func(r *proxy.Request) { users.add("<" + r.Session().Principal().Name + ">") })})
		r.must(r.connect(front).logIn("alice").produce())
		r.want(&users, 2, "<>")
		r.want(&users, 1, "<alice>")
	})
}

func TestNameClaim(t *testing.T) {
	for name, x := range map[string]struct{ option, claims, want string }{
		"default":        {"", `"sub":"shop","client_id":"billing"`, "<shop>"},
		"another":        {"client_id", `"sub":"4711","client_id":"billing"`, "<billing>"},
		"without sub":    {"client_id", `"client_id":"billing"`, "<billing>"},
		"missing":        {"client_id", `"sub":"admin"`, ""},
		"another case":   {"client_id", `"sub":"admin","CLIENT_ID":"billing"`, ""},
		"isn't a string": {"client_id", `"sub":"admin","client_id":["billing"]`, ""},
	} {
		for _, checker := range []string{"package login", "broker"} {
			runAs(t, name+"/"+checker, func(r *rig) {
				var users list
				o := proxy.Options{SASL: true, NameClaim: x.option, Handler: producers(&users)}
				if checker == "broker" {
					r.useMechanism("OAUTHBEARER")
				} else {
					o.Handler = proxy.Chain(r.logins(), o.Handler)
				}
				r.start(o)
				w := r.connect(front)
				err := w.tryLogin(1, "OAUTHBEARER", jwt(x.claims))
				if err == nil {
					err = w.produce()
				}
				w.Close()
				if x.want != "" {
					r.must(err)
					r.want(&users, 1, x.want)
					return
				}
				r.want(&users, 0, "admin")
				r.want(&r.events, 0, "orders")
				if log := strings.Join(r.log.with("WARN"), ""); err == nil || !strings.Contains(log, "client_id") {
					r.Errorf("got %v, and the log doesn't name the claim: %s", err, log)
				}
			})
		}
	}
}
