package proxy

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/internal/sasl"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// A loginStep is a SaslHandshake or a token, with the answer that it gets.
type loginStep struct {
	mechanism, token, reply string
	code                    fastcodec.ErrorCode
	lifetime                int64
}

func (l loginStep) request(version int16) []byte {
	if l.mechanism != "" {
		return handshake(1, 1, l.mechanism)
	}
	return authenticate(version, 1, l.token)
}

func (l loginStep) answer() fastcodec.Appender {
	if l.mechanism != "" {
		return &saslhandshake.ResponseData{ErrorCode: l.code}
	}
	return &saslauthenticate.ResponseData{ErrorCode: l.code, AuthBytes: []byte(l.reply), SessionLifetimeMs: l.lifetime}
}

func (l loginStep) response(version int16) []byte {
	if l.mechanism != "" {
		version = 1
	}
	frame, _ := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: l.answer().APIKey(), Version: version, CorrelationID: 1}, l.answer())
	return frame
}

// completeLogins are the complete exchanges, by the name that they prove.
var completeLogins = map[string][]loginStep{
	"pat":  {{mechanism: "PLAIN"}, {token: "\x00pat\x00secret"}},
	"sam":  {{mechanism: "SCRAM-SHA-256"}, {token: "n,,n=sam,r=a", reply: "r=ab,s=QQ==,i=4096"}, {token: "c=biws,r=ab,n=admin,p=x", reply: "v=y"}},
	"olga": {{mechanism: "OAUTHBEARER"}, {token: bearer(`{"sub":"olga"}`)}},
}

// provenBy is the model: steps prove a name if they consist of complete exchanges alone.
// With oneUser, all those must prove the same name.
func provenBy(steps []loginStep, oneUser bool) string {
	for name, login := range completeLogins {
		n := len(steps) - len(login)
		if n < 0 || !slices.Equal(steps[n:], login) {
			continue
		}
		if earlier := provenBy(steps[:n], oneUser); n == 0 || earlier == name || earlier != "" && !oneUser {
			return name
		}
	}
	return ""
}

// A loginRig is a proxy at which the given party decides on each step.
type loginRig struct {
	party string
	proxy *Proxy
	step  loginStep
}

var loginParties = []string{"broker", "watching Handler", "answering Handler", "overruling Handler"}

func newLoginRig(t *testing.T, party string) *loginRig {
	g, h := &loginRig{party: party}, new(Handler)
	for _, key := range []fastcodec.APIKey{fastcodec.SaslHandshake, fastcodec.SaslAuthenticate} {
		switch party {
		case "watching Handler":
			h.HandleRequest(key, func(*Request) {})
			h.HandleResponse(key, func(*Response) {})
		case "answering Handler":
			h.HandleRequest(key, func(r *Request) { r.Answer(g.step.answer()) })
		case "overruling Handler":
			h.HandleResponse(key, func(r *Response) { r.Replace(g.step.answer()) })
		}
	}
	g.proxy = newProxy(t, Options{SASL: true, Handler: h, Edits: hideAddresses})
	return g
}

func (g *loginRig) play(w *wire, version int16, steps ...loginStep) {
	for _, step := range steps {
		g.step, w.toBroker, w.toClient = step, nil, nil
		if g.party == "overruling Handler" {
			step.code, step.lifetime = 0, 0
		}
		if w.fromClient(step.request(version)); len(w.toBroker) > 0 {
			w.fromBroker(step.response(version))
		}
	}
}

// isServed reports whether an ordinary request reaches the broker.
func isServed(w *wire) bool {
	w.toBroker = nil
	if w.fromClient(request(fastcodec.Heartbeat, 0, 9, "me")); len(w.toBroker) == 0 {
		return false
	}
	w.fromBroker(response(9, beaten...))
	return true
}

func TestOnlyCompleteExchangesLogIn(t *testing.T) {
	alphabet := slices.Concat(completeLogins["pat"], completeLogins["sam"], completeLogins["olga"], []loginStep{
		{token: "c=biws,r=ab,p=wrong", reply: "e=invalid-proof"},
		{token: "n,,n=nobody,r=a", reply: "e=unknown-user"},
		{token: bearer(`{"sub":"admin"}`), reply: `{"status":"invalid_token"}`},
		{token: "\x01"},
	})
	for _, step := range alphabet {
		step.code = fastcodec.CodeSaslAuthenticationFailed
		alphabet = append(alphabet, step)
	}
	for _, party := range loginParties {
		t.Run(party, func(t *testing.T) {
			g := newLoginRig(t, party)
			provenBy := func(steps []loginStep) string { return provenBy(steps, party == "answering Handler") }
			var try func(steps []loginStep, version int16)
			try = func(steps []loginStep, version int16) {
				w := newWire(g.proxy, nil)
				g.play(w, version, steps...)
				ended, want := w.err != nil, provenBy(steps)
				if n := len(steps) - 1; n >= 0 && party != "answering Handler" && steps[n].mechanism == "" && (n == 0 || provenBy(steps[:n]) != "") {
					// A token outside an exchange is the broker's business, but proves nothing.
					if before := provenBy(steps[:n]); isServed(w) && (before == "" || w.s.Principal().Name != before) {
						t.Fatalf("%#v: served as %q", steps, w.s.Principal().Name)
					}
					return
				}
				if n := len(steps) - 1; n >= 0 && steps[n].code != 0 {
					accepted := slices.Clone(steps)
					accepted[n].code = 0
					if !ended || provenBy(accepted) != "" && !bytes.Equal(w.toClient, steps[n].response(version)) {
						t.Fatalf("%#v: the client got %x, then %v", steps, w.toClient, w.err)
					}
				}
				if w.err = nil; isServed(w) != (want != "") || want != "" && (ended || w.s.Principal().Name != want) {
					t.Fatalf("%#v: principal %q, %v; want %q", steps, w.s.Principal().Name, w.err, want)
				}
				if !ended && len(steps) < 5 {
					for _, next := range alphabet {
						try(append(steps, next), version)
					}
				}
			}
			for version := range int16(3) {
				try(nil, version)
			}
		})
	}
}

func TestExpiredLoginAllowsOnlyANewOne(t *testing.T) {
	for _, party := range loginParties {
		for version := range int16(3) {
			if version == 0 && (party == "broker" || party == "watching Handler") {
				continue // only the broker knows the lifetime
			}
			t.Run(fmt.Sprint(party, version), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					g, login := newLoginRig(t, party), slices.Clone(completeLogins["pat"])
					w := newWire(g.proxy, nil)
					for _, login[1].lifetime = range []int64{1000, 0, 1000, math.MaxInt64, 1000} {
						g.play(w, version, login...)
						if party == "broker" { // a token outside an exchange renews nothing
							g.play(w, version, loginStep{token: "stray", lifetime: 5000})
						}
						if time.Sleep(999 * time.Millisecond); !isServed(w) {
							t.Fatal("not served within the lifetime:", w.err)
						}
						if time.Sleep(2 * time.Millisecond); login[1].lifetime != 1000 && !isServed(w) {
							t.Fatal("an earlier lifetime applies:", w.err)
						}
					}
					if isServed(w) || w.err == nil {
						t.Error("served after the lifetime")
					}
				})
			})
		}
	}
}

func TestLastLifetimeThatAHandlerGivesApplies(t *testing.T) {
	for _, x := range []struct {
		version           int16
		first, last, want int64 // in ms; 0 is none
	}{{0, 0, 1, 1}, {1, 0, 1, 1}, {0, 5, 1e7, 1e7}, {1, 1e7, 5, 5}, {1, 5, 0, 0}, {0, 5, 0, 5}} { // version 0 has no field to clear
		synctest.Test(t, func(t *testing.T) {
			var last Handler
			last.HandleResponse(fastcodec.SaslAuthenticate, func(r *Response) {
				r.Replace(new(fastcodec.Raw(r.Body()))) // at version 0, it gives no lifetime
				r.Parse(new(saslauthenticate.Response))
				r.Replace(loginStep{lifetime: x.last}.answer())
			})
			first := handle(fastcodec.SaslAuthenticate, func(r *Request) { r.Answer(loginStep{lifetime: x.first}.answer()) })
			w := newWire(newProxy(t, Options{SASL: true, Handler: Chain(&last, first)}), nil)
			new(loginRig).play(w, x.version, completeLogins["pat"]...)
			time.Sleep(time.Duration(cmp.Or(x.want, 1e9)) * time.Millisecond)
			within := isServed(w)
			if time.Sleep(time.Nanosecond); !within || isServed(w) != (x.want == 0) {
				t.Errorf("%+v: served until the end: %v; then %v", x, within, w.err)
			}
		})
	}
}

// A step that only one party has seen proves nothing to the other.
func TestHandlerAndBrokerShareNoExchange(t *testing.T) {
	sam, refused := completeLogins["sam"], []loginStep{{mechanism: "PLAIN", code: fastcodec.CodeUnsupportedSaslMechanism}}
	for _, x := range []struct {
		required bool
		steps    []loginStep
		parties  string // who answers each step: the Handler or the broker
		want     error
	}{
		{true, sam, "HHB", sasl.ErrSequence},
		{true, sam, "BBH", sasl.ErrSequence},
		{true, slices.Concat(sam, sam, sam), "HHHBBBHHH", nil},
		{true, refused, "B", errLoginRefused},
		{false, refused, "B", nil}, // as from a listener without SASL
		{false, refused, "H", errLoginRefused},
		{false, unknownLogin, "HH", errOptionalLogin},
	} {
		var i int
		w := newWire(newProxy(t, Options{SASL: x.required, Handler: handle(AnyAPI, func(r *Request) {
			if r.Key() != fastcodec.Heartbeat && x.parties[i] == 'H' {
				r.Answer(x.steps[i].answer())
			}
		})}), nil)
		for i = range x.steps {
			new(loginRig).play(w, 1, x.steps[i])
		}
		if served := isServed(w); served != (x.want == nil) || !errors.Is(w.err, x.want) {
			t.Errorf("%+v: served: %v, %v", x, served, w.err)
		}
	}
}

func TestHandlerAcceptsOnlyBareTokensWhoseEndIsKnown(t *testing.T) {
	p := newProxy(t, Options{SASL: true, Handler: acceptsAll()})
	w := newWire(p, bytewise)
	w.fromClient(join(handshake(0, 1, "PLAIN"), bare("\x00a\x00b")))
	if user := w.s.Principal().Name; user != "a" || w.err != nil || !bytes.HasSuffix(w.toClient, bare("")) || len(w.toBroker) > 0 {
		t.Errorf("user %q, %v; the client got %x, and the broker %x", user, w.err, w.toClient, w.toBroker)
	}
	for _, mechanism := range []string{"GSSAPI", "AWS_MSK_IAM"} {
		w := newWire(p, nil)
		if w.fromClient(handshake(0, 1, mechanism)); !errors.Is(w.err, errTokens) {
			t.Errorf("%s: got %v, want %v", mechanism, w.err, errTokens)
		}
	}
}

// A broker without SASL would carry out a bare token that is a request, and its response would pass for an acceptance.
func TestBrokerGetsNoBareTokenAfterAHandlersHandshake(t *testing.T) {
	h := handle(fastcodec.SaslHandshake, func(r *Request) { r.Answer(&saslhandshake.ResponseData{}) })
	w := newWire(newProxy(t, Options{SASL: true, Handler: h}), nil)
	w.fromClient(join(handshake(0, 1, "PLAIN"), listGroupsV0))
	if len(w.toBroker) < frameFixed || (&entry{head: headOf(w.toBroker)}).key() != fastcodec.SaslAuthenticate {
		t.Errorf("the broker got %x", w.toBroker)
	}
}

func TestHeldLoginResponseHoldsRequests(t *testing.T) {
	var h Handler
	h.HandleResponse(fastcodec.SaslAuthenticate, func(r *Response) { r.Hold() })
	w := newWire(newProxy(t, Options{SASL: true, Handler: &h}), nil)
	if new(loginRig).play(w, 1, completeLogins["pat"]...); isServed(w) {
		t.Error("served before the Handler has decided")
	}
}

func TestUnfinishedKerberosIsNoLogin(t *testing.T) {
	const wrap = "\x60\x0d\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x02\x01"
	v0 := []turn{client(handshake(0, 1, "GSSAPI")), broker(accepted(1))}
	v1 := []turn{client(handshake(1, 1, "GSSAPI")), broker(accepted(1)), client(authenticate(1, 2, "\x60a")), broker(authenticated(1, 2, 0, "\x60b"))}
	for name, turns := range map[string][]turn{
		"last token first":     {client(bare(wrap))},
		"no token":             v0,
		"only the last token":  append(v0, client(bare(wrap))),
		"only the first token": append(v0, client(bare("\x60a")), broker(bare("\x60b"))),
		"only one request":     v1,
		"finished": append(v1, client(authenticate(1, 3, "")), broker(authenticated(1, 3, 0, wrap)),
			client(authenticate(1, 4, wrap)), broker(authenticated(1, 4, 0, ""))),
	} {
		w := newWire(newLoginRig(t, "watching Handler").proxy, nil)
		for _, turn := range turns {
			if turn.broker {
				w.fromBroker(turn.bytes)
			} else {
				w.fromClient(turn.bytes)
			}
		}
		if got := isServed(w); got != (name == "finished") {
			t.Errorf("%s: served: %v", name, got)
		}
	}
}

// Either direction may be the first to end the connection.
func TestFailedLoginHasOneCauseInBothDirections(t *testing.T) {
	g := newLoginRig(t, "answering Handler")
	w := newWire(g.proxy, nil)
	g.play(w, 1, loginStep{mechanism: "GSSAPI"})
	if err := w.s.fromBroker(nil).err; !errors.Is(err, errSteps) {
		t.Errorf("got %v, want %v", err, errSteps)
	}
}

// unknownLogin is an exchange of which only the broker knows whether it is complete.
var unknownLogin = []loginStep{{mechanism: "X-OURS"}, {token: "one", reply: "two"}}

func TestUnknownMechanismReachesHandlersOnlyOnceTheBrokerServes(t *testing.T) {
	var calls int
	for name, o := range map[string]Options{
		"Handler":  {SASL: true, Handler: handle(fastcodec.Heartbeat, func(*Request) { calls++ })},
		"EditsFor": {SASL: true, EditsFor: func(*Session) (rewrite.Edits, error) { calls++; return rewrite.Edits{}, nil }},
	} {
		p, beat := newProxy(t, o), request(fastcodec.Heartbeat, 0, 9, "me")
		const unfinished = fastcodec.CodeIllegalSaslState
		for _, codes := range [][]fastcodec.ErrorCode{{unfinished}, {0, 0, unfinished}} {
			w := newWire(p, bytewise)
			for _, code := range codes {
				new(loginRig).play(w, 1, unknownLogin...)
				calls, w.toBroker, w.toClient = 0, nil, nil
				w.fromClient(beat)
				equal(t, name+": the question", w.toBroker, request(fastcodec.APIVersions, 0, 0, "null"))
				early := calls
				w.toBroker = nil
				w.fromBroker(response(0, 0, byte(code), 0, 0, 0, 0))
				served := bytes.Equal(w.toBroker, beat)
				if early > 0 || len(w.toClient) > 0 || served != (code == 0) || !served && (calls > 0 || w.err == nil) {
					t.Fatalf("%s, %v: %d calls, %d early; served: %v, %v", name, code, calls, early, served, w.err)
				}
				w.fromBroker(response(9, beaten...))
			}
		}
	}
}

func TestLargeRequestMayFollowALoginOfUnknownLength(t *testing.T) {
	large := request(fastcodec.Produce, 3, 3, "me", append(produceBody(3, 1, "null"), make([]byte, 600<<10)...)...)
	kerberos := []loginStep{{mechanism: "GSSAPI"}, {token: "\x60a", reply: "\x05\x04b"}, {token: "\x05\x04c"}}
	g := newLoginRig(t, "broker")
	for _, login := range [][]loginStep{kerberos, unknownLogin} {
		w := newWire(g.proxy, nil)
		g.play(w, 1, login...)
		if w.fromClient(large); !bytes.HasSuffix(w.toBroker, large) {
			t.Errorf("%s: %v", login[0].mechanism, w.err)
		}
	}
}

// acceptsAll returns a Handler that accepts every login.
func acceptsAll() *Handler {
	h := handle(fastcodec.SaslHandshake, func(r *Request) { r.Answer(&saslhandshake.ResponseData{}) })
	h.HandleRequest(fastcodec.SaslAuthenticate, func(r *Request) { r.Answer(&saslauthenticate.ResponseData{}) })
	return h
}

func loginOf(user string) []byte {
	return join(handshake(1, 2, "PLAIN"), authenticate(1, 3, "\x00"+user+"\x00password"))
}

func prefixOfUser(s *Session) (rewrite.Edits, error) {
	return rewrite.Edits{Topics: rewrite.Prefix(s.Principal().Name + ".")}, nil
}

// wantRefusal checks that the client's last token got SASL_AUTHENTICATION_FAILED, and that the connection has ended.
func wantRefusal(t *testing.T, w *wire, version int16, cause error) {
	t.Helper()
	want, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.SaslAuthenticate, Version: version, CorrelationID: 1},
		&saslauthenticate.ResponseData{ErrorCode: 58, ErrorMessage: []byte(cause.Error())})
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "the refusal", w.toClient, want)
	if !errors.Is(w.err, cause) || w.s.Principal() != (Principal{}) {
		t.Errorf("principal %+v, %v; want none, %v", w.s.Principal(), w.err, cause)
	}
	if w.err = nil; isServed(w) {
		t.Error("served after the refusal")
	}
}

func TestLoginAtAHandlerIsNotOptional(t *testing.T) {
	for version := range int16(3) {
		for _, steps := range completeLogins {
			g := newLoginRig(t, "answering Handler")
			g.proxy.sasl = false
			w := newWire(g.proxy, nil)
			g.play(w, version, steps[:2]...)
			wantRefusal(t, w, version, errOptionalLogin)
		}
	}
}

func TestHandlerCanRequireTheLogin(t *testing.T) {
	h := acceptsAll()
	h.SASL = true
	o := Options{Handler: Chain(nil, Chain(h), tellsPrincipal())}
	w := newWire(newProxy(t, o), nil)
	if w.fromClient(beatWith("")); !errors.Is(w.err, errUnauthenticated) {
		t.Errorf("got %v, want %v", w.err, errUnauthenticated)
	}
	s, _ := startServer(t, ServerOptions{Options: o})
	wantToldPrincipal(t, withLogin(t, connect(t, s.Addr())), "PLAIN/a")
	if !s.options.SASL {
		t.Error("the Server would ask its brokers without a login")
	}
}

func TestSecondLoginAtAHandlerCannotChangeTheUser(t *testing.T) {
	g := newLoginRig(t, "answering Handler")
	for version := range int16(3) {
		for first, firstSteps := range completeLogins {
			for second, secondSteps := range completeLogins {
				w := newWire(g.proxy, nil)
				if g.play(w, version, slices.Concat(firstSteps, secondSteps)...); first != second {
					wantRefusal(t, w, version, errOtherUser)
				} else if !isServed(w) {
					t.Errorf("%s can't log in again: %v", first, w.err)
				}
			}
		}
	}
}

// A broker takes a login for the first if a Handler has answered the earlier one.
func TestUserCannotChangeBetweenHandlerAndBroker(t *testing.T) {
	pat, sam, olga := completeLogins["pat"], completeLogins["sam"], completeLogins["olga"]
	nameless := []loginStep{olga[0], {token: "n,,\x01auth=Bearer opaque\x01\x01"}}
	patByToken := []loginStep{sam[0], {token: "n,,n=pat,r=a,tokenauth=true", reply: sam[1].reply}, sam[2]}
	patBySCRAM := []loginStep{sam[0], {token: "n,,n=pat,r=a", reply: sam[1].reply}, sam[2]}
	for name, x := range map[string]struct {
		steps   []loginStep
		parties string // who answers each step: the Handler or the broker
		want    error
	}{
		"Handler, then broker": {slices.Concat(pat, olga), "HHBB", errOtherUser},
		"broker, then Handler": {slices.Concat(pat, olga), "BBHH", errOtherUser},
		"no name first":        {slices.Concat(nameless, pat), "HHHH", errOtherUser},
		"no name second":       {slices.Concat(pat, nameless), "HHHH", errOtherUser},
		"unknown mechanism":    {slices.Concat(pat, unknownLogin[:1]), "HHB", errOtherUser},
		"delegation token":     {slices.Concat(pat, patByToken), "HHHHH", errOtherUser},
		"another mechanism":    {slices.Concat(pat, patBySCRAM), "HHBBB", nil},
		"the broker alone":     {slices.Concat(pat, olga), "BBBB", nil},
	} {
		var i int
		w := newWire(newProxy(t, Options{SASL: true, Handler: handle(AnyAPI, func(r *Request) {
			if r.Key() != fastcodec.Heartbeat && x.parties[i] == 'H' {
				r.Answer(x.steps[i].answer())
			}
		})}), nil)
		for i = range x.steps {
			new(loginRig).play(w, 1, x.steps[i])
		}
		if served := isServed(w); served != (x.want == nil) || !errors.Is(w.err, x.want) {
			t.Errorf("%s: served: %v, %v", name, served, w.err)
		}
	}
}

func TestBareTokensCannotChangeAHandlersUser(t *testing.T) {
	w := newWire(newProxy(t, Options{SASL: true, Handler: handle(AnyAPI, func(r *Request) {
		if r.Version() == 1 {
			r.Answer(map[fastcodec.APIKey]fastcodec.Appender{
				fastcodec.SaslHandshake:    new(saslhandshake.ResponseData),
				fastcodec.SaslAuthenticate: new(saslauthenticate.ResponseData),
			}[r.Key()])
		}
	})}), nil)
	w.fromClient(join(loginOf("a"), handshake(0, 4, "PLAIN")))
	w.fromBroker(accepted(4))
	w.fromClient(bare("\x00b\x00password"))
	sent := len(w.toClient)
	w.fromBroker(wrappedAccepted)
	if user := w.s.Principal().Name; user != "" || !errors.Is(w.err, errOtherUser) || len(w.toClient) > sent {
		t.Errorf("user %q, %v; want none, %v, and no answer to the token", user, w.err, errOtherUser)
	}
}

func TestRefusedLoginNamesItsMechanismAndCode(t *testing.T) {
	g := newLoginRig(t, "broker")
	w := newWire(g.proxy, nil)
	g.play(w, 1, loginStep{mechanism: "PLAIN"}, loginStep{token: "\x00pat\x00guess", code: 58})
	const want = `the client's login was refused: mechanism "PLAIN": SASL_AUTHENTICATION_FAILED`
	if fmt.Sprint(w.err) != want {
		t.Errorf("got %v, want %s", w.err, want)
	}
}

// loginAtBroker logs in at a broker that accepts every user.
func loginAtBroker(w *wire, user string) {
	new(loginRig).play(w, 1, loginStep{mechanism: "PLAIN"}, loginStep{token: "\x00" + user + "\x00password"})
	w.toBroker = nil
}

func TestResponseBeforeASecondLoginHasTheFirstPrincipal(t *testing.T) {
	h := acceptsAll()
	h.HandleResponse(fastcodec.Heartbeat, func(r *Response) { r.Replace(new(fastcodec.Raw(r.Session().Principal().Name))) })
	w := newWire(newProxy(t, Options{SASL: true, Handler: h}), nil)
	w.fromClient(join(loginOf("a"), beatWith(""), loginOf("b"), beatWith("")))
	w.fromBroker(beatenWith(""))
	equal(t, "the requests", w.toBroker, beatWith(""))
	loggedIn := join(accepted(2), authenticated(1, 3, 0, ""))
	if want := join(loggedIn, beatenWith("a")); !bytes.HasPrefix(w.toClient, want) || !errors.Is(w.err, errOtherUser) {
		t.Errorf("got %x and %v, want %x first, and %v", w.toClient, w.err, want, errOtherUser)
	}
}

func TestPrincipalIsTheOneThatTheAnsweringHandlerAccepted(t *testing.T) {
	asGuest := handle(fastcodec.SaslAuthenticate, func(r *Request) {
		r.Replace(&saslauthenticate.RequestData{AuthBytes: []byte("\x00guest\x00password")})
	})
	w := newWire(newProxy(t, Options{SASL: true, Handler: Chain(asGuest, acceptsAll())}), nil)
	if w.fromClient(loginOf("admin")); w.s.Principal().Name != "guest" {
		t.Errorf("%+v, %v", w.s.Principal(), w.err)
	}
}

func TestSecondPrincipalCannotContinueTheFetchSessionOfTheFirst(t *testing.T) {
	c := newTrial(t, newProxy(t, Options{SASL: true, EditsFor: prefixOfUser}))
	c.broker = withRecord
	loginAtBroker(c.wire, "a")
	c.ask(fastcodec.Fetch, 15, fetchIn(0, 0, ownID))
	loginAtBroker(c.wire, "a")
	c.ask(fastcodec.Fetch, 15, fetchIn(9, 1)).wantResults("")
	loginAtBroker(c.wire, "b")
	c.ask(fastcodec.Fetch, 15, fetchIn(9, 2)).wantResults("=70")
}
