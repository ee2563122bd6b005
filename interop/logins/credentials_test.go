package logins

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/xdg-go/scram"
)

func derive(t *testing.T, mechanism, password string) scram.StoredCredentials {
	t.Helper()
	credentials, err := DeriveCredentials(mechanism, password)
	if err != nil {
		t.Fatal(err)
	}
	return credentials
}

func connectWithLookup(t *testing.T, mechanism string, lookup scram.CredentialLookup) *client {
	return connect(t, newProxy(t, SCRAM{Mechanism: mechanism, Lookup: lookup, Lifetime: time.Minute}))
}

func TestDerivedCredentialsLogInAfterBeingStored(t *testing.T) {
	for _, m := range []sasl.Mechanism{bob.AsSha256Mechanism(), bob.AsSha512Mechanism()} {
		run(t, m.Name(), func(t *testing.T) {
			stored, err := json.Marshal(derive(t, m.Name(), bob.Pass)) // JSON would corrupt a binary salt
			if err != nil {
				t.Fatal(err)
			}
			c := connectWithLookup(t, m.Name(), func(string) (credentials scram.StoredCredentials, err error) {
				err = json.Unmarshal(stored, &credentials)
				return credentials, err
			})
			c.begin(m)().wantSession(bob.User, time.Minute)
		})
	}
}

func TestDerivedCredentialsHaveKafkasFactors(t *testing.T) {
	a := derive(t, "SCRAM-SHA-256", "secret").KeyFactors
	b := derive(t, "SCRAM-SHA-256", "secret").KeyFactors
	if a.Iters != 4096 || len(a.Salt) < 16 || a.Salt == b.Salt {
		t.Errorf("got %+v and %+v, want 4096 iterations and different salts of at least 16 bytes", a, b)
	}
}

func TestDeriveCredentialsRefuses(t *testing.T) {
	for _, x := range []struct{ mechanism, password, cause string }{
		{"SCRAM-SHA-256", "", "empty password"},
		{"SCRAM-SHA-512", "", "empty password"},
		{"SCRAM-SHA-1", "secret", "unknown mechanism"},
		{"", "secret", "unknown mechanism"},
		{"secret", "SCRAM-SHA-256", "unknown mechanism"}, // swapped
	} {
		_, err := DeriveCredentials(x.mechanism, x.password)
		if err == nil || !strings.Contains(err.Error(), x.cause) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%+v: got %v, want that cause without the password", x, err)
		}
	}
}

func TestSCRAMRefusesAMissingPassword(t *testing.T) {
	passwords := map[string]string{alice.User: alice.Pass}
	for name, heedError := range map[string]bool{"error returned": true, "error dropped": false} {
		run(t, name, func(t *testing.T) {
			credentials, lookupErr := DeriveCredentials("SCRAM-SHA-256", passwords["carol"])
			if !heedError {
				lookupErr = nil
			}
			c := connectWithLookup(t, "SCRAM-SHA-256", func(string) (scram.StoredCredentials, error) {
				return credentials, lookupErr
			})
			c.scramWithoutPassword("carol").wantRefused("wrong user or password")
		})
	}
}

// scramWithoutPassword logs in with the empty password, and accepts any iteration count.
func (c *client) scramWithoutPassword(user string) *client {
	peer, err := scram.SHA256.NewClient(user, "", "")
	if err != nil {
		c.t.Fatal(err)
	}
	conversation := peer.WithMinIterations(0).NewConversation()
	c.handshake("SCRAM-SHA-256")
	reply := ""
	for range 2 {
		message, err := conversation.Step(reply)
		if err != nil {
			c.t.Fatal(err)
		}
		c.send(message)
		if c.last.ErrorCode() != 0 {
			break
		}
		reply = string(c.last.AuthBytes())
	}
	return c
}

func TestSCRAMRefusesCredentialsDerivedAtEveryCall(t *testing.T) {
	c := connectWithLookup(t, "SCRAM-SHA-256", func(string) (scram.StoredCredentials, error) {
		return DeriveCredentials("SCRAM-SHA-256", alice.Pass)
	})
	c.scram(alice).wantRefused("wrong user or password")
}
