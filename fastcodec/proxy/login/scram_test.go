package login

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/xdg-go/scram"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// An account is what a SCRAM client knows.
type account struct{ user, password, authorizationID string }

var (
	alice = account{"alice", "s3cret", "alice"}
	bob   = account{"bob=,", "Ⅸ", ""} // the name is escaped, and SASLprep would change the password
)

// A directory has credentials by user. A test may change it between steps.
type directory map[string]Credentials

func newDirectory(t *testing.T, mechanism string) directory {
	return directory{alice.user: derive(t, mechanism, alice.password), bob.user: derive(t, mechanism, bob.password)}
}

func (d directory) lookup(_ *proxy.Session, user string) (Credentials, error) { return d[user], nil }

func derive(t *testing.T, mechanism, password string) Credentials {
	t.Helper()
	credentials, err := DeriveCredentials(mechanism, password)
	if err != nil {
		t.Fatal(err)
	}
	return credentials
}

func connectSCRAM(t *testing.T, lookup func(*proxy.Session, string) (Credentials, error)) *client {
	return connect(t, newProxy(t, Options{SCRAMSHA256: lookup, Lifetime: time.Minute}))
}

// begin takes the first step of a login, and returns a function that takes the last.
func (c *client) begin(mechanism string, a account) (finish func() *client) {
	hash := scram.SHA256
	if mechanism == "SCRAM-SHA-512" {
		hash = scram.SHA512
	}
	peer, err := hash.NewClientUnprepped(a.user, a.password, a.authorizationID)
	if err != nil {
		c.t.Fatal(err)
	}
	conversation := peer.NewConversation()
	next := func(reply []byte) string {
		message, err := conversation.Step(string(reply))
		if err != nil {
			c.t.Fatal(err)
		}
		return message
	}
	c.login(mechanism, next(nil))
	return func() *client {
		if c.last.ErrorCode() == 0 {
			c.send(next(c.last.AuthBytes()))
		}
		if c.last.ErrorCode() == 0 {
			next(c.last.AuthBytes()) // checks the server's signature
		}
		return c
	}
}

func (c *client) scram(a account) *client { return c.begin("SCRAM-SHA-256", a)() }

func TestSCRAMSessionBeginsAtTheProof(t *testing.T) {
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		run(t, mechanism, func(t *testing.T) {
			p := newProxy(t, allMechanisms(t))
			finishAlice := connect(t, p).begin(mechanism, alice)
			finishBob := connect(t, p).begin(mechanism, bob)
			finishAlice().wantSession("alice", time.Minute)
			finishBob().wantSession("bob=,", time.Minute)
		})
	}
}

// These are the salt and password of RFC 7677, with the keys that Python's hashlib derives from them.
func TestSCRAMAcceptsCredentialsFromElsewhere(t *testing.T) {
	decode := func(text string) []byte {
		b, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	users := directory{"user": {
		Salt:       decode("W22ZaJ0SNY7soEsUEjb6gQ=="),
		Iterations: 4096,
		StoredKey:  decode("WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY="),
		ServerKey:  decode("wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU="),
	}}
	synctest.Test(t, func(t *testing.T) {
		connectSCRAM(t, users.lookup).scram(account{"user", "pencil", ""}).wantSession("user", time.Minute)
	})
}

func TestSCRAMRefusesAccounts(t *testing.T) {
	users := newDirectory(t, "SCRAM-SHA-256")
	users["dave"] = derive(t, "SCRAM-SHA-512", "s3cret")
	const wrong = "wrong user or password"
	for name, x := range map[string]struct {
		account     account
		told, cause string
	}{
		"wrong proof":      {account{"alice", "guess", ""}, wrong, "wrong password"},
		"unknown user":     {account{"carol", "s3cret", ""}, wrong, "no credentials"},
		"no password":      {account{"carol", "", ""}, wrong, "no credentials"},
		"another hash":     {account{"dave", "s3cret", ""}, wrong, "64 bytes, but this mechanism needs 32"},
		"authorization id": {account{"alice", "s3cret", "admin"}, "authorization id", "authorization id"},
	} {
		run(t, name, func(t *testing.T) { connectSCRAM(t, users.lookup).scram(x.account).wantRefusedFor(x.told, x.cause) })
	}
}

func TestSCRAMRefusesMessages(t *testing.T) {
	users := newDirectory(t, "SCRAM-SHA-256")
	for name, x := range map[string]struct{ first, last, reason string }{
		"delegation token":  {"n,,n=alice,r=a,tokenauth=true", "", "delegation tokens"},
		"in capitals":       {"n,,n=alice,r=a,tokenauth=TRUE", "", "delegation tokens"},
		"a password":        {"n,,s3cret,r=a", "", "malformed"},
		"channel binding":   {"p=tls-unique,,n=alice,r=a", "", "malformed"},
		"long nonce":        {"n,,n=alice,r=" + strings.Repeat("a", 4096), "", "4109 bytes exceeds the limit of 4096"},
		"malformed proof":   {"n,,n=alice,r=a", "c=biws,r=a,s3cret", "malformed"},
		"wrong nonce":       {"n,,n=alice,r=a", "c=biws,r=a,p=AAAA", "wrong nonce"},
		"the first message": {"n,,n=alice,r=a", "n,,n=alice,r=a", "malformed"},
	} {
		run(t, name, func(t *testing.T) {
			c := connectSCRAM(t, users.lookup).login("SCRAM-SHA-256", x.first)
			if x.last != "" {
				c.send(x.last)
			}
			c.wantRefused(x.reason)
		})
	}
}

func TestSCRAMChecksTheUserAgain(t *testing.T) {
	for name, x := range map[string]struct {
		change          func(directory)
		during, between string
	}{
		"removed":      {func(d directory) { delete(d, "alice") }, "no credentials", "no credentials"},
		"new password": {func(d directory) { d["alice"] = d[bob.user] }, "have changed", "wrong password"},
	} {
		run(t, name+" between the steps", func(t *testing.T) {
			users := newDirectory(t, "SCRAM-SHA-256")
			finish := connectSCRAM(t, users.lookup).begin("SCRAM-SHA-256", alice)
			x.change(users)
			finish().wantRefusedFor("wrong user or password", x.during)
		})
		run(t, name+" before a renewal", func(t *testing.T) {
			users := newDirectory(t, "SCRAM-SHA-256")
			c := connectSCRAM(t, users.lookup).scram(alice)
			x.change(users)
			c.scram(alice).wantRefusedFor("wrong user or password", x.between)
		})
	}
}

func TestSCRAMHeedsAnErrorBesideCredentials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		users := newDirectory(t, "SCRAM-SHA-256")
		var disabled error
		lookup := func(_ *proxy.Session, user string) (Credentials, error) { return users[user], disabled }
		finish := connectSCRAM(t, lookup).begin("SCRAM-SHA-256", alice)
		disabled = errors.New("the user is disabled")
		finish().wantRefusedFor("wrong user or password", "disabled")
		connectSCRAM(t, lookup).scram(alice).wantRefusedFor("wrong user or password", "disabled")
	})
}

func TestSCRAMForgetsAnExchange(t *testing.T) {
	for _, end := range []string{"close", "proof"} {
		run(t, end, func(t *testing.T) {
			users := newDirectory(t, "SCRAM-SHA-256")
			var key weak.Pointer[byte] // only the connection's exchange keeps it alive
			p := newProxy(t, Options{Lifetime: Forever, SCRAMSHA256: func(_ *proxy.Session, user string) (Credentials, error) {
				credentials := users[user]
				credentials.StoredKey = append([]byte(nil), credentials.StoredKey...)
				if key == (weak.Pointer[byte]{}) {
					key = weak.Make(&credentials.StoredKey[0])
				}
				return credentials, nil
			}})
			c := connect(t, p)
			finish := c.begin("SCRAM-SHA-256", alice)
			runtime.GC()
			if key.Value() == nil {
				t.Fatal("the exchange is gone before its end")
			}
			if end == "close" {
				c.conn.Close()
			} else {
				finish()
			}
			time.Sleep(time.Minute)
			runtime.GC()
			if key.Value() != nil {
				t.Error("the exchange is kept after its end")
			}
			runtime.KeepAlive(p)
		})
	}
}

func TestDerivedCredentialsLogInAfterBeingStored(t *testing.T) {
	stored, err := json.Marshal(newDirectory(t, "SCRAM-SHA-256"))
	var users directory
	if err := errors.Join(err, json.Unmarshal(stored, &users)); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) { connectSCRAM(t, users.lookup).scram(bob).wantSession(bob.user, time.Minute) })
}

func TestDerivedCredentialsHaveKafkasFactors(t *testing.T) {
	a, b := derive(t, "SCRAM-SHA-256", "s3cret"), derive(t, "SCRAM-SHA-256", "s3cret")
	if a.Iterations != 4096 || len(a.Salt) < 16 || string(a.Salt) == string(b.Salt) {
		t.Errorf("got %+v and %+v, want 4096 iterations and different salts of at least 16 bytes", a, b)
	}
}

func TestDeriveCredentialsRefuses(t *testing.T) {
	for _, x := range []struct{ mechanism, password, cause string }{
		{"SCRAM-SHA-256", "", "empty password"},
		{"SCRAM-SHA-512", "", "empty password"},
		{"SCRAM-SHA-1", "s3cret", "unknown mechanism"},
		{"", "s3cret", "unknown mechanism"},
		{"s3cret", "SCRAM-SHA-256", "unknown mechanism"}, // swapped
	} {
		_, err := DeriveCredentials(x.mechanism, x.password)
		if err == nil || !strings.Contains(err.Error(), x.cause) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%+v: got %v, want that cause without the password", x, err)
		}
	}
}

func TestSCRAMRefusesCredentialsDerivedAtEveryCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connectSCRAM(t, func(*proxy.Session, string) (Credentials, error) {
			return DeriveCredentials("SCRAM-SHA-256", alice.password)
		})
		c.scram(alice).wantRefusedFor("wrong user or password", "have changed")
	})
}
