package relay

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/sasl"
)

// Packages proxy and tap follow logins with package sasl.
func TestLoginFindsTheTokensThatPackageSASLFinds(t *testing.T) {
	const request = "\x00\x03\x00\x00\x00\x00\x00\x01\xff\xff"
	const bearer = "n,,\x01auth=Bearer a.b.c\x01\x01"
	type step struct{ frame, answer string }
	scram := []step{{"n,,n=alice,r=1", "r=12,s=c2FsdA==,i=4096"}, {"c=biws,r=12,p=cA==", "v=dg=="}}
	for _, c := range []struct {
		mechanism string
		steps     []step
	}{
		{"PLAIN", []step{{"\x00alice\x00secret", ""}}},
		{"SCRAM-SHA-256", scram},
		{"SCRAM-SHA-512", scram},
		{"SCRAM-SHA-256", []step{{scram[0].frame, "e=unknown-user"}}},
		{"SCRAM-SHA-256", []step{scram[0], {scram[1].frame, "e=invalid-proof"}}},
		{"OAUTHBEARER", []step{{bearer, ""}}},
		{"OAUTHBEARER", []step{{bearer, `{"status":"invalid_token"}`}, {"\x01", ""}}},
		{"GSSAPI", []step{{"\x60ticket", "\x60reply"}, {"", "\x05\x04offer"}, {"\x05\x04choice", ""}}},
		{"GSSAPI", []step{{"\x60ticket", "\x60\x30\x06\x09" + oldWrap}, {"\x60\x30\x06\x09" + oldWrap, ""}}},
		{"GSSAPI", []step{{"\x60ticket", "\x60reply"}}},
		{"NEW", nil},
	} {
		for _, version := range []int16{0, 1} {
			for _, code := range []string{"\x00\x00", "\x00\x21"} {
				var ours login
				var theirs sasl.State
				body := fastcodec.AppendString(nil, []byte(c.mechanism))
				ours.request(fastcodec.SaslHandshake, version, body)
				theirs.Request(fastcodec.SaslHandshake, version, body)
				got := ours.response(fastcodec.SaslHandshake, version, []byte("\x00\x00\x00\x01"+code))
				want := theirs.Response(fastcodec.SaslHandshake, version, []byte(code))
				if (got == nil) != (want == nil) {
					t.Errorf("%s at v%d: error %v, want %v", c.mechanism, version, got, want)
				}
				if want != nil {
					continue
				}
				for i, s := range append(c.steps, step{frame: request}) {
					frame := []byte(s.frame)
					isToken := theirs.IsToken(frame, false)
					answered := isToken && theirs.Token(frame)
					if got := ours.token(frame); got != isToken || ours.pending != answered {
						t.Errorf("%s at v%d, code %x, step %d: token %v, answered %v; want %v, %v", c.mechanism, version, code, i, got, ours.pending, isToken, answered)
					}
					if answered {
						ours.tokenAnswer([]byte(s.answer))
						theirs.TokenAnswer([]byte(s.answer)) // it fails for a step after a refusal
					}
				}
			}
		}
	}
}
