package logintest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// These tests are about the two refusals that have no error code. Kafka refuses a bare token by closing the
// connection. It refuses a bearer token with a JSON object, and sends a code only if the client acknowledges that.

const acknowledgement = "\x01"

// refusedBearer returns a message of OAUTHBEARER that startRefusing's brokers refuse.
func refusedBearer(user string) string {
	return strings.Replace(jwt(fmt.Sprintf(`"sub":%q`, user)), ".c2ln", ".forged", 1)
}

// startRefusing starts brokers that refuse bearer tokens as Kafka does, and a Server. It returns the audit log.
func (r *rig) startRefusing(mechanism string, h *proxy.Handler) *list {
	r.useMechanism(mechanism)
	r.broker.Token = func(token string) (string, error) {
		if strings.Contains(token, ".forged") {
			return `{"status":"invalid_token"}`, nil
		}
		if token == acknowledgement {
			token = "wrong"
		}
		return r.checkToken(token)
	}
	audited := new(list)
	r.start(proxy.Options{SASL: true, Handler: h, Audit: auditTo(audited)})
	return audited
}

func TestRefusalWithoutACodeIsAudited(t *testing.T) {
	for _, c := range []struct {
		name      string
		version   int16
		mechanism string
		tokens    func() []string
	}{
		{"bare password", 0, "PLAIN", func() []string { return []string{"\x00alice\x00wrong"} }},
		{"bare first step of SCRAM", 0, "SCRAM-SHA-256", func() []string { return []string{"n,,n=alice,r=wrong"} }},
		{"bare bearer token", 0, "OAUTHBEARER", func() []string { return []string{refusedBearer("alice")} }},
		{"bearer token", 1, "OAUTHBEARER", func() []string { return []string{refusedBearer("alice")} }},
	} {
		for policy, h := range map[string]*proxy.Handler{"no Handler": nil, "AnyAPI": onRequest(proxy.AnyAPI, func(*proxy.Request) {})} {
			runAs(t, c.name+", "+policy, func(r *rig) {
				audited := r.startRefusing(c.mechanism, h)
				w := r.connect(front)
				w.tryLogin(c.version, c.mechanism, c.tokens()...) // a JSON object isn't an error to it
				w.Close()
				time.Sleep(time.Minute)
				if len(audited.with("RefusedLogin:alice")) == 0 {
					r.Errorf("the refusal is missing in %q", audited.with(""))
				}
				r.want(&r.log, 1, "login was refused")
			})
		}
	}
}

// Such a client still learns whether it has guessed right.
func TestRefusalIsAuditedIfTheClientClosesItsSideFirst(t *testing.T) {
	for _, mechanism := range []string{"PLAIN", "OAUTHBEARER"} {
		runAs(t, mechanism, func(r *rig) {
			token := "\x00alice\x00wrong"
			if mechanism == "OAUTHBEARER" {
				token = refusedBearer("alice")
			}
			audited := r.startRefusing(mechanism, nil)
			w := r.connect(front)
			r.must(w.tryLogin(0, mechanism))
			frame, err := fastcodec.AppendFrame(nil, []byte(token))
			r.must(err)
			w.Write(frame)
			r.must(w.Conn.(interface{ CloseWrite() error }).CloseWrite())
			time.Sleep(time.Minute)
			r.want(audited, 1, "RefusedLogin:alice")
		})
	}
}

func TestAcknowledgedRefusalGetsItsCode(t *testing.T) {
	run(t, func(r *rig) {
		audited := r.startRefusing("OAUTHBEARER", nil)
		err := r.connect(front).tryLogin(1, "OAUTHBEARER", refusedBearer("alice"), acknowledgement)
		if err != fastcodec.CodeSaslAuthenticationFailed.Err() {
			r.Errorf("the client gets %v", err)
		}
		lines := audited.with("ErrorCode:SASL_AUTHENTICATION_FAILED")
		if len(lines) != 1 || !strings.Contains(lines[0], "RefusedLogin:alice") {
			r.Errorf("got %q", audited.with(""))
		}
	})
}

func TestNoRefusalIsAuditedWhereThereWasNone(t *testing.T) {
	for name, c := range map[string]struct {
		mechanism string
		client    func(*rig, *wire)
	}{
		"the broker stops after the login": {"PLAIN", func(r *rig, w *wire) {
			r.must(w.tryLogin(0, "PLAIN", plain("alice")))
			if w.produce() == nil {
				r.Fatal("the broker hasn't stopped")
			}
		}},
		"two logins": {"OAUTHBEARER", func(r *rig, w *wire) {
			r.must(w.tryLogin(1, "OAUTHBEARER", jwt(`"sub":"alice"`)))
			r.must(w.tryLogin(1, "OAUTHBEARER", jwt(`"sub":"alice"`)))
		}},
		"the client leaves halfway": {"SCRAM-SHA-256", func(r *rig, w *wire) {
			r.must(w.tryLogin(0, "SCRAM-SHA-256", "n,,n=alice,r=a"))
		}},
		"the client leaves after its second handshake": {"OAUTHBEARER", func(r *rig, w *wire) {
			r.must(w.tryLogin(1, "OAUTHBEARER", jwt(`"sub":"alice"`)))
			r.must(w.tryLogin(1, "OAUTHBEARER"))
		}},
	} {
		runAs(t, name, func(r *rig) {
			r.broker.Answer = func(req brokertest.Request) fastcodec.Appender {
				if req.Key() == fastcodec.Produce {
					req.Conn.Close()
				}
				return nil
			}
			audited := r.startRefusing(c.mechanism, nil)
			w := r.connect(front)
			c.client(r, w)
			w.Close()
			time.Sleep(time.Minute)
			r.want(audited, 0, "RefusedLogin:alice")
			r.want(&r.log, 0, "login was refused")
		})
	}
}
