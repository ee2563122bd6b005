// SASL: rows S4, S5 and P7 of the faults that proxies had, and the small limit of S0.

package proxy

import (
	"encoding/base64"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/sasl"
)

// handshake is a SaslHandshake request.
func handshake(version int16, correlation int32, mechanism string) []byte {
	return request(fastcodec.SaslHandshake, version, correlation, "me", fastcodec.AppendString(nil, []byte(mechanism))...)
}

// accepted is the response to one that the broker accepts.
func accepted(correlation int32) []byte { return response(correlation, 0, 0, 0, 0, 0, 0) }

// authenticate is a SaslAuthenticate request.
func authenticate(version int16, correlation int32, token string) []byte {
	if version >= 2 {
		return request(fastcodec.SaslAuthenticate, version, correlation, "me", join([]byte{0}, fastcodec.AppendCompactBytes(nil, []byte(token)), []byte{0})...)
	}
	return request(fastcodec.SaslAuthenticate, version, correlation, "me", fastcodec.AppendBytes(nil, []byte(token))...)
}

// authenticated is the response to one.
func authenticated(version int16, correlation int32, code byte, token string) []byte {
	lifetime := make([]byte, 8)
	switch {
	case version >= 2:
		return response(correlation, join([]byte{0, 0, code, 0}, fastcodec.AppendCompactBytes(nil, []byte(token)), lifetime, []byte{0})...)
	case version == 0:
		lifetime = nil
	}
	return response(correlation, join([]byte{0, code, 0xff, 0xff}, fastcodec.AppendBytes(nil, []byte(token)), lifetime)...)
}

func bare(text string) []byte { return frame([]byte(text)) }

// isPrincipal returns a check of who the client is. A zero Principal with a mechanism is
// one that has authenticated, but can't be told.
func isPrincipal(want Principal) func(*testing.T, *Session) {
	return func(t *testing.T, s *Session) {
		t.Helper()
		quiet(t, s)
		if want.Name == "" {
			want = Principal{}
		}
		if s.RawPrincipal() != want || !s.auth.Succeeded || !s.auth.Idle() {
			t.Errorf("principal %+v, want %+v; succeeded: %v, phase %v", s.RawPrincipal(), want, s.auth.Succeeded, s.auth.Phase)
		}
	}
}

// bearer is the first message of OAUTHBEARER with a token that has these claims.
func bearer(claims string) string {
	return "n,,\x01auth=Bearer e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".sig\x01\x01"
}

// TestS4: after SaslHandshake v0 tokens go both ways, which are no requests; what follows
// them are.
func TestS4(t *testing.T) {
	questions := join(request(fastcodec.Metadata, 0, 7, "me", askAll...), request(fastcodec.Produce, 3, 8, "me", produceBody(3, 0, "null")...), request(fastcodec.Heartbeat, 0, 9, "me"))
	answers := join(response(7, noMetadata...), response(9, beaten...))
	for _, x := range []struct {
		name      string
		mechanism string
		turns     []turn
		want      Principal
	}{
		{"PLAIN", "PLAIN", []turn{client(bare("\x00alice\x00secret")), broker(bare(""))}, Principal{Mechanism: "PLAIN", Name: "alice"}},
		// As a request this would be DescribeTransactions.
		{"PLAIN that looks like a request", "PLAIN", []turn{client(bare("\x00\x41\x00\x00\x00\x00\x00\x01\x00\x00")), broker(bare(""))}, Principal{Mechanism: "PLAIN", Name: "\x41"}},
		{"SCRAM", "SCRAM-SHA-256", []turn{client(bare("n,,n=al=2Cice,r=1,n=admin")), broker(bare("r=12,s=QQ==,i=4096")),
			client(bare("c=biws,r=12,p=x")), broker(bare("v=zz"))}, Principal{Mechanism: "SCRAM-SHA-256", Name: "al,ice"}},
		{"delegation token", "SCRAM-SHA-512", []turn{client(bare("n,,n=id,r=1,tokenauth=true")), broker(bare("r=12,s=QQ==,i=4096")),
			client(bare("c=biws,r=12,p=x")), broker(bare("v=zz"))}, Principal{Mechanism: "SCRAM-SHA-512", Name: "id", Token: true}},
		{"OAUTHBEARER", "OAUTHBEARER", []turn{client(bare(bearer(`{"SUB":"admin","sub":"alice"}`))), broker(bare(""))}, Principal{Mechanism: "OAUTHBEARER", Name: "alice"}},
		{"GSSAPI", "GSSAPI", []turn{client(bare("\x60\x82token")), broker(bare("\x60\x81answer")), client(bare("")),
			broker(bare("\x05\x04\x05\xff\x00\x0c\x00\x00wrapped!")), client(bare("\x05\x04\x04\xff\x00\x0c\x00\x00wrapped?"))}, Principal{}},
		{"GSSAPI with old encryption", "GSSAPI", []turn{client(bare("\x60\x82token")), broker(bare("\x60\x81answer")), client(bare("")),
			broker(bare("\x60\x20\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x02\x01")), client(bare("\x60\x20\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x02\x01"))}, Principal{}},
	} {
		for _, required := range []bool{false, true} {
			for _, again := range []bool{false, true} {
				turns := []turn{client(request(fastcodec.APIVersions, 3, 1, "me", 0)), broker(response(1, 0, 0, 1, 0, 0, 0, 0, 0)), client(handshake(0, 2, x.mechanism)), broker(accepted(2))}
				turns = append(append(turns, x.turns...), client(questions), broker(answers))
				if again {
					turns = append(append(append(turns, client(handshake(0, 2, x.mechanism)), broker(accepted(2))), x.turns...), client(questions), broker(answers))
				}
				s := script{name: x.name, options: Options{SASL: required}, turns: turns, check: isPrincipal(x.want)}
				s.run(t)
				// All at once: the session waits for the answers itself.
				var requests, responses []byte
				for _, turn := range turns {
					if turn.broker {
						responses = append(responses, turn.bytes...)
					} else {
						requests = append(requests, turn.bytes...)
					}
				}
				w := newWire(addressProxy(t, required), nil)
				w.fromClient(requests)
				for len(responses) > 0 && w.err == nil {
					payload, rest, _, _ := fastcodec.Split(responses)
					w.fromBroker(responses[:4+len(payload)])
					responses = rest
				}
				if w.err != nil {
					t.Fatal(x.name, w.err)
				}
				equal(t, x.name, w.toBroker, requests)
			}
		}
	}
}

// TestS4Bare: GSSAPI tokens may come without a handshake.
func TestS4Bare(t *testing.T) {
	x := script{name: "GSSAPI", turns: []turn{client(bare("\x60\x82token")), broker(bare("\x60\x81answer")), client(bare("")), broker(bare("\x05\x04\x05\xff\x00\x0c\x00\x00wrapped!")),
		client(bare("\x05\x04\x04\xff\x00\x0c\x00\x00wrapped?"), request(fastcodec.Heartbeat, 0, 9, "me")), broker(response(9, beaten...))}, check: isPrincipal(Principal{})}
	x.run(t)
}

// TestS4Unknown: tokens of other mechanisms can't be told from requests.
func TestS4Unknown(t *testing.T) {
	x := script{name: "other", turns: []turn{client(handshake(0, 2, "X-OURS")), broker(accepted(2))}, err: sasl.ErrMechanism}
	x.run(t)
}

// TestS5: authentication by requests, once and again in mid-stream.
func TestS5(t *testing.T) {
	question, answer := client(request(fastcodec.Metadata, 0, 5, "me", askAll...)), broker(response(5, noMetadata...))
	for version := int16(0); version <= 2; version++ {
		for _, x := range []struct {
			mechanism string
			tokens    []string
			want      string
		}{
			{"PLAIN", []string{"\x00alice\x00secret"}, "alice"},
			{"SCRAM-SHA-512", []string{"n,a=alice,n=alice,r=1", "c=biws"}, "alice"},
			{"OAUTHBEARER", []string{bearer(`{"sub":"alice"}`)}, "alice"},
			{"X-OURS", []string{"one", "two", "three"}, ""},
		} {
			login := []turn{client(request(fastcodec.Fetch, 4, 6, "me"), handshake(1, 7, x.mechanism)), broker(response(6, 1), accepted(7))}
			for i, token := range x.tokens {
				reply := ""
				if x.mechanism != "OAUTHBEARER" {
					reply = "reply"
				}
				login = append(login, client(authenticate(version, int32(i), token)), broker(authenticated(version, int32(i), 0, reply)))
			}
			login = append(login, question, answer)
			s := script{name: x.mechanism, turns: append(login, login...), check: isPrincipal(Principal{Mechanism: x.mechanism, Name: x.want})}
			s.run(t)
		}
	}
}

// TestP7: a failure isn't a success because its error code is 0.
func TestP7(t *testing.T) {
	failed := func(t *testing.T, s *Session) {
		if s.auth.Succeeded || s.Principal() != (Principal{}) {
			t.Errorf("authenticated as %+v", s.Principal())
		}
	}
	const status = `{"status":"invalid_token"}`
	for _, x := range []script{
		{name: "challenge", err: errLoginRefused, turns: []turn{client(handshake(1, 1, "OAUTHBEARER")), broker(accepted(1)), client(authenticate(2, 2, bearer(`{"sub":"alice"}`))), broker(authenticated(2, 2, 0, status)),
			client(authenticate(2, 3, "\x01")), broker(authenticated(2, 3, 58, ""))}},
		{name: "challenge to a bare token", turns: []turn{client(handshake(0, 1, "OAUTHBEARER")), broker(accepted(1)), client(bare(bearer(`{"sub":"alice"}`))), broker(bare(status)), client(bare("\x01"))}},
		{name: "mechanism refused", err: errLoginRefused, turns: []turn{client(handshake(1, 1, "PLAIN")), broker(response(1, 0, 33, 0, 0, 0, 0))}},
		{name: "password refused", err: errLoginRefused, turns: []turn{client(handshake(1, 1, "PLAIN")), broker(accepted(1)), client(authenticate(1, 2, "\x00a\x00b")), broker(authenticated(1, 2, 58, ""))}},
	} {
		x.options.SASL, x.check = true, failed
		x.run(t)
	}
	x := script{name: "a request without success", options: Options{SASL: true}, turns: []turn{client(request(fastcodec.Metadata, 0, 1, "me", askAll...))}, err: errUnauthenticated, toBroker: []byte{}}
	x.run(t)
}

// TestS0Unauthenticated: the small limit holds if SASL is required or in progress, and
// nowhere else.
func TestS0Unauthenticated(t *testing.T) {
	large := request(fastcodec.Produce, 3, 3, "me", append(produceBody(3, 1, "null"), make([]byte, 600<<10)...)...)
	login := func(code byte) []turn {
		return []turn{client(handshake(1, 1, "PLAIN")), broker(accepted(1)), client(authenticate(1, 2, "\x00a\x00b")), broker(authenticated(1, 2, code, ""))}
	}
	produces := []turn{client(large), broker(response(3, emptyProduce1...))}
	for _, x := range []script{
		{name: "no SASL", turns: produces, check: quiet},
		{name: "required", options: Options{SASL: true}, turns: produces, err: fastcodec.ErrFrameSize},
		{name: "done", options: Options{SASL: true}, turns: append(login(0), produces...), check: quiet},
		{name: "done, not required", turns: append(login(0), produces...), check: quiet},
		{name: "failed", turns: append(login(58), produces...), err: fastcodec.ErrFrameSize},
		{name: "in progress", turns: append(login(0)[:2], produces...), err: fastcodec.ErrFrameSize},
		{name: "a token", turns: []turn{client(handshake(0, 1, "PLAIN")), broker(accepted(1)), client(bare(string(make([]byte, 600<<10))))}, err: fastcodec.ErrFrameSize},
	} {
		w := newWire(addressProxy(t, x.options.SASL), randomly(7))
		for _, turn := range x.turns {
			if turn.broker {
				w.fromBroker(turn.bytes)
			} else {
				w.fromClient(turn.bytes)
			}
		}
		if (w.err == nil) != (x.err == nil) {
			t.Errorf("%s: %v, want %v", x.name, w.err, x.err)
		}
	}
}
