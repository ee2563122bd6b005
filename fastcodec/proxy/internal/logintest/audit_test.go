package logintest

import (
	"fmt"
	"iter"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// auditTo returns an Options.Audit that lists all that it gets.
func auditTo(l *list) func(proxy.Exchange, iter.Seq[layout.Name]) {
	return func(x proxy.Exchange, names iter.Seq[layout.Name]) {
		type fields proxy.Exchange // without methods that could leave some out
		line := fmt.Sprintf("<%v> %+v", x.Key, fields(x))
		for n := range names {
			line += fmt.Sprintf(" [%s]", n.Text)
		}
		l.add(line)
	}
}

func TestAuditGetsTheRequestsOfAClientWithoutAName(t *testing.T) {
	for _, l := range namelessLogins {
		runAs(t, l.name, func(r *rig) {
			var audited list
			r.useMechanism(l.mechanism)
			r.start(proxy.Options{SASL: true, Audit: auditTo(&audited)})
			w := r.connect(front)
			r.must(w.tryLogin(1, l.mechanism, l.tokens...))
			r.must(w.produce())
			r.want(&audited, 1, "[orders]")
		})
	}
}

func TestAuditGetsNoBareToken(t *testing.T) {
	run(t, func(r *rig) {
		var audited list
		r.start(proxy.Options{Handler: r.logins(), Audit: auditTo(&audited)})
		w := r.connect(front)
		r.must(w.tryLogin(0, "PLAIN", plain("alice")))
		r.must(w.produce())
		r.want(&audited, 3, "CodeUnknown:false")
		r.want(&audited, 1, "[orders]")
		if r.connect(front).tryLogin(0, "PLAIN", "\x00bob\x00wrong") == nil {
			r.Fatal("a wrong password is accepted")
		}
		if len(audited.with("RefusedLogin:bob")) == 0 {
			r.Error("the refusal is missing")
		}
		r.want(&audited, 2, "<SaslAuthenticate>")
		r.want(&audited, 0, "secret")
		r.want(&audited, 0, "wrong")
	})
}

// Broker 3 has left the cluster, so the proxy withholds the login's response until it has asked for the brokers.
func TestCodeOfAWithheldLoginIsKnown(t *testing.T) {
	run(t, func(r *rig) {
		var observed list
		r.useMechanism("PLAIN")
		r.start(proxy.Options{SASL: true, Observe: func(x proxy.Exchange) { observed.add(fmt.Sprint(x.Key, " unknown=", x.CodeUnknown)) }})
		r.connect(portFor(3)).logIn("alice")
		r.want(&observed, 1, "SaslAuthenticate unknown=false")
		r.want(&observed, 0, "unknown=true")
	})
}

func TestRenewalsAreNotAudited(t *testing.T) {
	run(t, func(r *rig) {
		var audited list
		r.startWithAccount(proxy.Options{Audit: auditTo(&audited)}).flood()
		stored := len(r.events.with("orders"))
		r.want(&audited, stored, "")
		r.want(&audited, stored, "[orders]")
	})
}
