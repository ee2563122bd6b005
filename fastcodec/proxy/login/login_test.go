package login

import (
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// allMechanisms returns Options under which alice and bob can log in for a minute.
func allMechanisms(t *testing.T) Options {
	return Options{
		Plain:       Passwords(map[string]string{alice.user: alice.password, bob.user: bob.password}),
		SCRAMSHA256: newDirectory(t, "SCRAM-SHA-256").lookup,
		SCRAMSHA512: newDirectory(t, "SCRAM-SHA-512").lookup,
		OAuthBearer: checkSignature,
		Lifetime:    time.Minute,
	}
}

var logins = map[string]func(*client, account) *client{
	"PLAIN":         func(c *client, a account) *client { return c.login("PLAIN", "\x00"+a.user+"\x00"+a.password) },
	"SCRAM-SHA-256": func(c *client, a account) *client { return c.begin("SCRAM-SHA-256", a)() },
	"SCRAM-SHA-512": func(c *client, a account) *client { return c.begin("SCRAM-SHA-512", a)() },
	"OAUTHBEARER":   func(c *client, a account) *client { return c.oauth(issue(c.t, claims{"sub": a.user})) },
}

func TestSessionIsRenewedOnlyForTheSameUser(t *testing.T) {
	o := allMechanisms(t)
	for firstName, first := range logins {
		for secondName, second := range logins {
			run(t, firstName+", "+secondName, func(t *testing.T) {
				p := newProxy(t, o)
				renewed, changed := first(connect(t, p), alice), first(connect(t, p), alice)
				time.Sleep(50 * time.Second)
				second(changed, bob).wantRefused("another user")
				second(renewed, alice).wantSession("alice", time.Minute)
			})
		}
	}
}

func TestOnlyMechanismsWithAFunctionAreOffered(t *testing.T) {
	all := allMechanisms(t)
	for want, o := range map[string]Options{
		"PLAIN":                           {Plain: all.Plain},
		"SCRAM-SHA-256":                   {SCRAMSHA256: all.SCRAMSHA256},
		"SCRAM-SHA-512":                   {SCRAMSHA512: all.SCRAMSHA512},
		"OAUTHBEARER":                     {OAuthBearer: all.OAuthBearer},
		"OAUTHBEARER PLAIN SCRAM-SHA-512": {Plain: all.Plain, SCRAMSHA512: all.SCRAMSHA512, OAuthBearer: all.OAuthBearer},
	} {
		o.Lifetime = time.Minute
		for mechanism, login := range logins {
			run(t, want+"/"+mechanism, func(t *testing.T) {
				c := connect(t, newProxy(t, o))
				if strings.Contains(want, mechanism) {
					login(c, alice).wantSession("alice", time.Minute)
					return
				}
				resp := c.handshake(mechanism)
				var offered []string
				for i := range resp.Mechanisms().Len() {
					offered = append(offered, string(resp.Mechanisms().At(i)))
				}
				if resp.ErrorCode() != fastcodec.CodeUnsupportedSaslMechanism || strings.Join(offered, " ") != want {
					t.Errorf("got %v and %s, want a refusal that offers %s", resp.ErrorCode(), offered, want)
				}
				c.wantEnded()
				if err := <-c.ended; !strings.Contains(fmt.Sprint(err), fmt.Sprintf("%q: the proxy offers only [%s]", mechanism, want)) {
					t.Errorf("the log gets %v", err)
				}
			})
		}
	}
}

func TestLoginCannotBeSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProxy(t, allMechanisms(t))
		connect(t, p).wantEnded()

		c := connect(t, p)
		c.handshake("PLAIN")
		c.wantEnded()

		c = connect(t, p)
		c.begin("SCRAM-SHA-256", alice)
		c.wantEnded()

		c = connect(t, p)
		c.send("\x00alice\x00s3cret")
		c.wantRefused("without a SaslHandshake")
	})
}

func TestForeverGivesNoLifetime(t *testing.T) {
	o := allMechanisms(t)
	o.Lifetime = Forever
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256"} {
		run(t, mechanism, func(t *testing.T) {
			c := logins[mechanism](connect(t, newProxy(t, o)), alice)
			time.Sleep(10_000 * time.Hour)
			user, _ := c.exchange(fastcodec.Heartbeat, new(fastcodec.Raw))
			if ms := c.last.SessionLifetimeMs(); ms != 0 || string(user) != "alice" {
				t.Errorf("got %d ms, and served as %q", ms, user)
			}
		})
	}
}

func TestNewRefusesIncompleteOptions(t *testing.T) {
	lookup := directory{}.lookup
	for _, x := range []struct {
		options Options
		cause   string
	}{
		{Options{}, "no mechanism"},
		{Options{Lifetime: time.Hour}, "no mechanism"},
		{Options{Plain: acceptsAnyPassword}, "Lifetime is 0s"},
		{Options{SCRAMSHA256: lookup}, "Lifetime is 0s"},
		{Options{SCRAMSHA512: lookup, OAuthBearer: checkSignature}, "Lifetime is 0s"},
		{Options{SCRAMSHA256: lookup, Lifetime: 3600}, "Lifetime is 3.6µs"},
		{Options{OAuthBearer: checkSignature, Lifetime: -1}, "Lifetime is -1ns"},
		{Options{OAuthBearer: checkSignature, Leeway: -time.Second}, "Leeway"},
	} {
		if _, err := New(x.options); err == nil || !strings.Contains(err.Error(), x.cause) {
			t.Errorf("got %v, want %q", err, x.cause)
		}
	}
}

// logLines is a log that a test can wait for.
type logLines chan string

func (l logLines) Write(p []byte) (int, error) {
	l <- string(p)
	return len(p), nil
}

func TestServerLogsARefusedLogin(t *testing.T) {
	unreachable := func(*proxy.Session, string, string) error { return fmt.Errorf("directory: %w", net.ErrClosed) }
	h, err := New(Options{Plain: unreachable, Lifetime: Forever})
	if err != nil {
		t.Fatal(err)
	}
	lines := make(logLines, 10)
	logger := slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{Level: slog.LevelWarn}))
	s, err := proxy.NewServer(proxy.ServerOptions{Options: proxy.Options{Handler: h}, Listen: "127.0.0.1:0", Logger: logger})
	if err == nil {
		err = s.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	conn, err := net.Dial("tcp", s.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	logins["PLAIN"](&client{t: t, conn: conn}, alice)
	conn.Close()
	const want = `login was refused: mechanism \"PLAIN\": directory: use of closed network connection" client=127.0.0.1:`
	select {
	case line := <-lines:
		if !strings.Contains(line, want) || strings.Contains(line, alice.password) {
			t.Errorf("got %s, want %s", line, want)
		}
	case <-time.After(time.Minute):
		t.Error("nothing is logged")
	}
}
