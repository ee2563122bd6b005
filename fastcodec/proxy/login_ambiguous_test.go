// Logins in which a verifier could read another name than the proxy does.

package proxy

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

const (
	bearerCause = "exactly one token"
	scramCause  = "several user names"
	jwtHeader   = "eyJhbGciOiJub25lIn0"
)

func jwtOf(sub string) string {
	return jwtHeader + "." + base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"sub":%q}`, sub)) + ".sig"
}

var expandBearer = strings.NewReplacer("|", "\x01", "VALID", jwtOf("valid"), "OTHER", jwtOf("other")).Replace

var bearerMessages = []struct {
	text string
	ok   bool
}{
	{"n,,|auth=Bearer VALID|auth=Bearer OTHER||", false},
	{"n,,|xauth=Bearer VALID|auth=Bearer OTHER||", false},
	{"n,,|auth=bearer OTHER|x=Bearer VALID||", false},
	{"n,,|xauth=bearer VALID|auth=Bearer OTHER||", false},
	{"n,,|x=Bearer VALID|auth=Bearer OTHER||", false},
	{"n,a=Bearer VALID,|auth=Bearer OTHER||", false},
	{"n,,|auth=Bearer VALID||auth=Bearer OTHER||", false},
	{"n,,|auth=OTHER Bearer opaque||", false},
	{"auth=Bearer VALID|auth=Bearer OTHER||", false},
	{"n,,|xauth=Bearer VALID||", false},
	{"n,,|", false},

	{"n,,|auth=Bearer VALID||", true},
	{"n,,|auth=bearer VALID||", true},
	{"n,a=user,|host=h|port=1|auth=Bearer VALID||", true},
	{"n,,|auth=Bearer VALID|oauth=1|x=Bearer y||", true},
	{"n,,|auth=Bearer VALID|x=auth=Bearer OTHER||", true},
}

// newLoginRigs returns a rig for each party. Rows share them, since a Proxy is slow to build.
func newLoginRigs(t *testing.T) map[string]*loginRig {
	rigs := make(map[string]*loginRig)
	for _, party := range loginParties {
		rigs[party] = newLoginRig(t, party)
	}
	return rigs
}

// eachLogin calls try for a user's first and second login, with Options.SASL and, where the broker answers, without.
func eachLogin(t *testing.T, g *loginRig, name, user string, try func(*testing.T, *loginRig, *wire)) {
	for _, required := range []bool{true, false} {
		if !required && g.party == "answering Handler" {
			continue
		}
		for _, second := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/%s/required=%v/second=%v", name, g.party, required, second), func(t *testing.T) {
				g.proxy.sasl = required
				w := newWire(g.proxy, nil)
				if second {
					g.play(w, 1, loginStep{mechanism: "PLAIN"}, loginStep{token: "\x00" + user + "\x00secret"})
				}
				try(t, g, w)
			})
		}
	}
}

func wantLogin(t *testing.T, w *wire, name string) {
	t.Helper()
	if !isServed(w) || w.s.RawPrincipal().Name != name {
		t.Errorf("principal %q, %v; want to be served as %q", w.s.RawPrincipal().Name, w.err, name)
	}
}

func wantCause(t *testing.T, err error, cause string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), cause) || strings.Contains(err.Error(), jwtHeader) {
		t.Errorf("got %v, want %q and no token", err, cause)
	}
}

func wantFailedLogin(t *testing.T, w *wire, cause string) {
	t.Helper()
	if w.s.RawPrincipal() != (Principal{}) || len(w.toClient) > 0 {
		t.Errorf("principal %+v, and the client got %x; want neither", w.s.RawPrincipal(), w.toClient)
	}
	wantCause(t, w.err, cause)
	w.err = nil // the other direction may not have ended yet
	if isServed(w) {
		t.Error("a later request was served")
	}
	wantCause(t, w.err, cause)
}

func TestBearerMessageNeedsExactlyOneToken(t *testing.T) {
	rigs := newLoginRigs(t)
	for i, m := range bearerMessages {
		check := func(t *testing.T, w *wire) {
			if m.ok {
				wantLogin(t, w, "valid")
			} else {
				wantFailedLogin(t, w, bearerCause)
			}
		}
		for _, party := range loginParties {
			eachLogin(t, rigs[party], m.text, "valid", func(t *testing.T, g *loginRig, w *wire) {
				g.play(w, int16(i%3), loginStep{mechanism: "OAUTHBEARER"}, loginStep{token: expandBearer(m.text)})
				check(t, w)
			})
		}
		eachLogin(t, rigs["broker"], m.text+"/SaslHandshake v0", "olga", func(t *testing.T, _ *loginRig, w *wire) {
			w.fromClient(handshake(0, 1, "OAUTHBEARER"))
			w.fromBroker(accepted(1))
			w.toClient = nil
			w.fromClient(bare(expandBearer(m.text)))
			w.fromBroker(bare(""))
			check(t, w)
		})
	}
}

// A Handler may verify only the word after the scheme.
func TestJWTBesideAnOpaqueTokenGivesNoName(t *testing.T) {
	rigs := newLoginRigs(t)
	for text, want := range map[string]string{
		"n,,|auth=Bearer opaque OTHER||":  "",
		"n,,|auth=Bearer opaque\tOTHER||": "",
		"n,,|auth=OTHER opaque||":         "",
		"n,,|auth=bearerOTHER opaque||":   "",
		"n,,|auth=VALID OTHER||":          "",
		"n,,|auth=VALID||":                "valid",
		"n,,|auth=Bearer  VALID\n||":      "valid",
	} {
		eachLogin(t, rigs["answering Handler"], text, want, func(t *testing.T, g *loginRig, w *wire) {
			g.play(w, 1, loginStep{mechanism: "OAUTHBEARER"}, loginStep{token: expandBearer(text)})
			wantLogin(t, w, want)
		})
	}
}

func TestHandlerCannotAcceptSeveralSCRAMNames(t *testing.T) {
	rigs := newLoginRigs(t)
	for _, m := range []struct {
		text, name string
		several    bool
	}{
		{"n,,n=other,r=1,n=valid", "other", true},
		{"n,n=valid,n=other,r=1", "other", true},
		{"n=valid,,n=other,r=1", "other", true},
		{"n,a=valid,n=valid,r=n=,token=1", "valid", false},
		{"n,,n=a=2Cn=3Db,r=1", "a,n=b", false},
	} {
		steps := slices.Clone(completeLogins["sam"])
		steps[1].token = m.text
		for _, party := range loginParties {
			eachLogin(t, rigs[party], m.text, m.name, func(t *testing.T, g *loginRig, w *wire) {
				g.play(w, 1, steps[:2]...)
				if m.several && party == "answering Handler" {
					wantFailedLogin(t, w, scramCause)
					return
				}
				g.play(w, 1, steps[2])
				wantLogin(t, w, m.name)
			})
		}
	}
}

func TestRefusalOfAnAmbiguousLoginReachesTheClient(t *testing.T) {
	rigs := newLoginRigs(t)
	twoTokens := expandBearer(bearerMessages[0].text)
	for name, steps := range map[string][]loginStep{
		"error code": {{mechanism: "OAUTHBEARER"}, {token: twoTokens, code: fastcodec.CodeSaslAuthenticationFailed}},
		"challenge":  {{mechanism: "OAUTHBEARER"}, {token: twoTokens, reply: `{"status":"invalid_token"}`}},
		"SCRAM":      {{mechanism: "SCRAM-SHA-512"}, {token: "n,,n=other,r=1,n=valid", reply: "e=unknown-user"}},
	} {
		for _, party := range []string{"broker", "answering Handler"} {
			eachLogin(t, rigs[party], name, "olga", func(t *testing.T, g *loginRig, w *wire) {
				g.play(w, 1, steps...)
				equal(t, "the response", w.toClient, steps[1].response(1))
			})
		}
	}
}

// Options.Observe promises to forward all bytes. Kafka takes the last token.
func TestObserverFollowsALoginWithTwoTokens(t *testing.T) {
	message := expandBearer(bearerMessages[0].text)
	steps := []struct{ request, response []byte }{
		{bare(message), bare("")},
		{authenticate(1, 2, message), authenticated(1, 2, 0, "")},
	}
	for _, required := range []bool{true, false} {
		for version, step := range steps {
			t.Run(fmt.Sprintf("required=%v/SaslHandshake v%d", required, version), func(t *testing.T) {
				var observed fastcodec.APIKey
				observe := func(x Exchange) { observed = x.Key }
				w := newWire(newProxy(t, Options{SASL: required, Observe: observe}), nil)
				hello := handshake(int16(version), 1, "OAUTHBEARER")
				w.fromClient(hello)
				w.fromBroker(accepted(1))
				w.fromClient(step.request)
				w.fromBroker(step.response)
				equal(t, "the requests", w.toBroker, join(hello, step.request))
				equal(t, "the responses", w.toClient, join(accepted(1), step.response))
				wantLogin(t, w, "other")
				if observed != fastcodec.Heartbeat {
					t.Errorf("Observe last saw %v, want the Heartbeat after the login", observed)
				}
			})
		}
	}
}
