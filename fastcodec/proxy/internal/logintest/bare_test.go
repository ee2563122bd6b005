package logintest

import (
	"fmt"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// These tests are about SaslHandshake v0, whose tokens have no header.

func TestBareLoginAtPackageLogin(t *testing.T) {
	for _, mechanism := range []string{"PLAIN", "OAUTHBEARER"} {
		runAs(t, mechanism, func(r *rig) {
			var users list
			r.start(proxy.Options{Handler: proxy.Chain(r.logins(), producers(&users))})
			w, token := r.connect(front), plain("alice")
			if mechanism == "OAUTHBEARER" {
				token = jwt(`"sub":"alice"`)
			}
			r.must(w.tryLogin(0, mechanism))
			if answer, err := w.bareToken(token); len(answer) > 0 || err != nil {
				r.Fatalf("the token gets %q, %v", answer, err)
			}
			r.must(w.produce())
			r.want(&users, 1, "<alice>")
			time.Sleep(time.Hour + time.Second)
			if w.produce() == nil {
				r.Error("the session outlasts its lifetime")
			}
		})
	}
}

func TestHandlersGetForwardedBareTokensAsRequests(t *testing.T) {
	run(t, func(r *rig) {
		var seen, users list
		h := onRequest(fastcodec.SaslAuthenticate, func(r *proxy.Request) {
			var req saslauthenticate.Request
			if r.Value == nil {
				r.Value = true
				time.AfterFunc(time.Second, r.Hold())
			} else if r.Parse(&req) == nil {
				seen.add(fmt.Sprintf("v%d %s", r.Version(), req.AuthBytes()))
			}
		})
		h.HandleResponse(fastcodec.SaslAuthenticate, func(*proxy.Response) { seen.add("response") })
		r.useMechanism("SCRAM-SHA-256")
		r.start(proxy.Options{SASL: true, Handler: proxy.Chain(h, producers(&users))})
		w := r.connect(front)
		r.must(w.tryLogin(0, "SCRAM-SHA-256"))
		if challenge, err := w.bareToken("n,,n=alice,r=a"); string(challenge) != "r=ab,s=c2FsdA==,i=4096" {
			r.Fatalf("the first token gets %q, %v", challenge, err)
		}
		_, err := w.bareToken("c=biws,r=ab,p=cA==")
		r.must(err)
		r.must(w.produce())
		r.want(&seen, 1, "v0 n,,n=alice,r=a")
		r.want(&seen, 1, "v0 c=biws,r=ab,p=cA==")
		r.want(&seen, 2, "response")
		r.want(&users, 1, "<alice>")
	})
}

// Any frame would read as a success, so Kafka sends none.
func TestRefusedBareTokenGetsNoFrame(t *testing.T) {
	for _, refuser := range []string{"package login", "broker", "response function"} {
		runAs(t, refuser, func(r *rig) {
			var observed list
			o := proxy.Options{SASL: true, Observe: func(x proxy.Exchange) { observed.add(fmt.Sprintf("%v %v %s", x.Key, x.ErrorCode, x.RefusedLogin)) }}
			token := "\x00alice\x00wrong"
			switch refuser {
			case "package login":
				o.Handler = r.logins()
			case "broker":
				r.useMechanism("PLAIN")
				o.Handler = onRequest(proxy.AnyAPI, func(*proxy.Request) {})
			default:
				r.useMechanism("PLAIN")
				token = plain("alice")
				o.Handler = onResponse(fastcodec.SaslAuthenticate, func(r *proxy.Response) {
					r.Replace(&saslauthenticate.ResponseData{ErrorCode: fastcodec.CodeSaslAuthenticationFailed})
				})
			}
			r.start(o)
			w := r.connect(front)
			r.must(w.tryLogin(0, "PLAIN"))
			if answer, err := w.bareToken(token); err == nil {
				r.Fatalf("got %q", answer)
			}
			w.Close()
			r.want(&r.log, 1, "login was refused")
			r.want(&observed, 1, "SaslAuthenticate SASL_AUTHENTICATION_FAILED alice")
			r.want(&observed, 1, "SaslAuthenticate")
		})
	}
}

// Brokers before Kafka 1.0 take only bare tokens.
func TestBareTokensPassUnchangedIfNoHandlerNeedsThem(t *testing.T) {
	run(t, func(r *rig) {
		var users list
		r.useMechanism("PLAIN")
		r.broker.Highest = map[fastcodec.APIKey]int16{fastcodec.SaslHandshake: 0, fastcodec.SaslAuthenticate: -1}
		r.start(proxy.Options{SASL: true, Handler: proxy.Chain(proxy.DenyTopics("ledger"), producers(&users))})
		w := r.connect(front)
		r.must(w.tryLogin(0, "PLAIN", plain("alice")))
		r.must(w.produce())
		r.want(&users, 1, "<alice>")
	})
}
