package logins

import (
	"errors"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/twmb/franz-go/pkg/sasl"
	franz "github.com/twmb/franz-go/pkg/sasl/scram"
	"github.com/xdg-go/scram"
)

var (
	alice = franz.Auth{User: "alice", Pass: "secret", Zid: "alice"}
	bob   = franz.Auth{User: "bob=,", Pass: "Ⅸ"} // the name is escaped, and SASLprep would change the password
)

// newSCRAM returns the sample, and its passwords, which a test may change between steps.
func newSCRAM(mechanism string) (SCRAM, map[string]string) {
	passwords := map[string]string{alice.User: alice.Pass, bob.User: bob.Pass}
	lookup := func(user string) (scram.StoredCredentials, error) {
		password, ok := passwords[user]
		if !ok {
			return scram.StoredCredentials{}, errors.New("unknown user")
		}
		c, err := scramHashes[mechanism].NewClientUnprepped(user, password, "")
		if err != nil {
			return scram.StoredCredentials{}, err
		}
		return c.GetStoredCredentialsWithError(scram.KeyFactors{Salt: "salt of " + user, Iters: 4096})
	}
	return SCRAM{Mechanism: mechanism, Lookup: lookup, Lifetime: time.Minute}, passwords
}

func connectSCRAM(t *testing.T) (*client, map[string]string) {
	s, passwords := newSCRAM("SCRAM-SHA-256")
	return connect(t, newProxy(t, s)), passwords
}

func firstMessage(t *testing.T, m sasl.Mechanism) (sasl.Session, string) {
	session, message, err := m.Authenticate(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	return session, string(message)
}

func nextMessage(t *testing.T, session sasl.Session, reply []byte) string {
	_, message, err := session.Challenge(reply)
	if err != nil {
		t.Fatal(err)
	}
	return string(message)
}

// begin takes the first step of a login, and returns a function that takes the last.
func (c *client) begin(m sasl.Mechanism) (finish func() *client) {
	session, message := firstMessage(c.t, m)
	c.handshake(m.Name())
	c.send(message)
	return func() *client {
		if c.last.ErrorCode() == 0 {
			c.send(nextMessage(c.t, session, c.last.AuthBytes()))
		}
		if c.last.ErrorCode() == 0 {
			nextMessage(c.t, session, c.last.AuthBytes()) // checks the server's signature
		}
		return c
	}
}

func (c *client) scram(a franz.Auth) *client { return c.begin(a.AsSha256Mechanism())() }

func TestSCRAMSessionBeginsAtTheProof(t *testing.T) {
	for name, mechanism := range map[string]func(franz.Auth) sasl.Mechanism{
		"SCRAM-SHA-256": franz.Auth.AsSha256Mechanism,
		"SCRAM-SHA-512": franz.Auth.AsSha512Mechanism,
	} {
		run(t, name, func(t *testing.T) {
			s, _ := newSCRAM(name)
			p := newProxy(t, s)
			finishAlice := connect(t, p).begin(mechanism(alice))
			finishBob := connect(t, p).begin(mechanism(bob))
			finishAlice().wantSession("alice", time.Minute)
			finishBob().wantSession("bob=,", time.Minute)
			connect(t, p).wantOnly(name)
		})
	}
}

func TestSCRAMRefuses(t *testing.T) {
	for name, x := range map[string]struct {
		auth  franz.Auth
		cause string
	}{
		"wrong proof":      {franz.Auth{User: "alice", Pass: "guess"}, "wrong user or password"},
		"unknown user":     {franz.Auth{User: "carol", Pass: "secret"}, "wrong user or password"},
		"authorization id": {franz.Auth{User: "alice", Pass: "secret", Zid: "admin"}, "authorization id"},
		"delegation token": {franz.Auth{User: "alice", Pass: "secret", IsToken: true}, "delegation tokens"},
	} {
		run(t, name, func(t *testing.T) {
			c, _ := connectSCRAM(t)
			c.scram(x.auth).wantRefused(x.cause)
		})
	}
}

func TestSCRAMChecksTheUserAgain(t *testing.T) {
	for name, change := range map[string]func(map[string]string){
		"removed":      func(passwords map[string]string) { delete(passwords, "alice") },
		"new password": func(passwords map[string]string) { passwords["alice"] = "new" },
	} {
		run(t, name+" between the steps", func(t *testing.T) {
			c, passwords := connectSCRAM(t)
			finish := c.begin(alice.AsSha256Mechanism())
			change(passwords)
			finish().wantRefused("wrong user or password")
		})
		run(t, name+" before a renewal", func(t *testing.T) {
			c, passwords := connectSCRAM(t)
			c.scram(alice)
			change(passwords)
			c.scram(alice).wantRefused("wrong user or password")
		})
	}
}

func TestSCRAMHeedsAnErrorBesideCredentials(t *testing.T) {
	s, _ := newSCRAM("SCRAM-SHA-256")
	lookup := s.Lookup
	var disabled error
	s.Lookup = func(user string) (scram.StoredCredentials, error) {
		credentials, _ := lookup(user)
		return credentials, disabled
	}
	finish := connect(t, newProxy(t, s)).begin(alice.AsSha256Mechanism())
	disabled = errors.New("the user is disabled")
	finish().wantRefused("wrong user or password")
}

func TestSCRAMRefusesDelegationTokensInAnyCase(t *testing.T) {
	c, _ := connectSCRAM(t)
	c.handshake("SCRAM-SHA-256")
	c.send("n,,n=alice,r=nonce,tokenauth=TRUE")
	c.wantRefused("delegation tokens")
}

func TestSCRAMRenewsOnlyForTheSameUser(t *testing.T) {
	renewAs := func(t *testing.T, a franz.Auth) *client {
		c, _ := connectSCRAM(t)
		c.scram(alice)
		time.Sleep(50 * time.Second)
		return c.scram(a)
	}
	run(t, "alice", func(t *testing.T) { renewAs(t, alice).wantSession("alice", time.Minute) })
	run(t, "bob", func(t *testing.T) { renewAs(t, bob).wantRefused("another user") })
	for earlier, want := range mayAliceFollow {
		s, _ := newSCRAM("SCRAM-SHA-256")
		x := scramExchange{SCRAM: s}
		session, message := firstMessage(t, alice.AsSha256Mechanism())
		resp, err := x.step(message, earlier)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := x.step(nextMessage(t, session, resp.AuthBytes), earlier); (err == nil) != want {
			t.Errorf("after %+v: %v; want accepted: %v", earlier, err, want)
		}
	}
}

func TestSCRAMForgetsAClosedConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var key weak.Pointer[byte] // only the connection's exchange keeps it alive
		s, _ := newSCRAM("SCRAM-SHA-256")
		s.Lookup = func(string) (scram.StoredCredentials, error) {
			credentials := derive(t, s.Mechanism, alice.Pass)
			key = weak.Make(&credentials.StoredKey[0])
			return credentials, nil
		}
		p := newProxy(t, s)
		c := connect(t, p)
		c.begin(alice.AsSha256Mechanism())
		runtime.GC()
		if key.Value() == nil {
			t.Fatal("the exchange is gone while its connection is open")
		}
		c.conn.Close()
		time.Sleep(time.Minute)
		runtime.GC()
		if key.Value() != nil {
			t.Error("the exchange has outlived its connection")
		}
		runtime.KeepAlive(p)
	})
}

func TestSCRAMNeedsItsSettings(t *testing.T) {
	for name, spoil := range map[string]func(*SCRAM){
		"Mechanism": func(s *SCRAM) { s.Mechanism = "SCRAM-SHA-1" },
		"Lookup":    func(s *SCRAM) { s.Lookup = nil },
		"Lifetime":  func(s *SCRAM) { s.Lifetime = 3600 }, // nanoseconds
	} {
		s, _ := newSCRAM("SCRAM-SHA-256")
		spoil(&s)
		if _, err := s.Handler(); err == nil {
			t.Errorf("no error for a wrong %s", name)
		}
	}
}
