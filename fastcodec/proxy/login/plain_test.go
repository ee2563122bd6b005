package login

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

func acceptsAnyPassword(*proxy.Session, string, string) error { return nil }

func connectPlain(t *testing.T, check func(*proxy.Session, string, string) error) *client {
	return connect(t, newProxy(t, Options{Plain: check, Lifetime: time.Minute}))
}

func TestPlainMessages(t *testing.T) {
	for message, reason := range map[string]string{
		"\x00alice\x00s3cret":      "",
		"alice\x00alice\x00s3cret": "",
		"admin\x00alice\x00s3cret": "authorization id",
		"\x00alice\x00":            "empty user or password",
		"\x00\x00s3cret":           "empty user or password",
		"\x00\x00":                 "empty user or password",
		"\x00alice\x00s3cret\x00":  "malformed",
		"alice\x00s3cret":          "malformed",
		"s3cret":                   "malformed",
		"":                         "malformed",
	} {
		run(t, message, func(t *testing.T) {
			if c := connectPlain(t, acceptsAnyPassword).login("PLAIN", message); reason == "" {
				c.wantSession("alice", time.Minute)
			} else {
				c.wantRefused(reason)
			}
		})
	}
}

func TestPasswordsAcceptsOnlyItsOwn(t *testing.T) {
	passwords := map[string]string{"alice": "s3cret", "bob": "other", "admin": ""}
	check := Passwords(passwords)
	passwords["carol"] = "s3cret"
	run(t, "alice", func(t *testing.T) {
		connectPlain(t, check).login("PLAIN", "\x00alice\x00s3cret").wantSession("alice", time.Minute)
	})
	for user, cause := range map[string]string{"bob": "wrong password", "Alice": "unknown user", "admin": "unknown user", "carol": "unknown user"} {
		run(t, user, func(t *testing.T) {
			connectPlain(t, check).login("PLAIN", "\x00"+user+"\x00s3cret").wantRefusedFor("wrong user or password", cause)
		})
	}
	if check(nil, "admin", "") == nil {
		t.Error("the empty password is accepted")
	}
}

func TestPasswordsGivesItsReasonWhateverTheGuess(t *testing.T) {
	check := Passwords(map[string]string{"alice": "s3cret"})
	for message, cause := range map[string]string{"\x00alice\x00password": "wrong password", "\x00bob\x00user": "unknown user"} {
		run(t, cause, func(t *testing.T) {
			connectPlain(t, check).login("PLAIN", message).wantRefusedFor("wrong user or password", cause)
		})
	}
}

func TestErrorThatRepeatsThePasswordIsLeftOut(t *testing.T) {
	for _, format := range []string{"no row for %s", "no row for %q"} {
		synctest.Test(t, func(t *testing.T) {
			c := connectPlain(t, func(_ *proxy.Session, _, password string) error { return fmt.Errorf(format, password) })
			c.login("PLAIN", "\x00alice\x00a \"s3cret\"").wantRefusedFor("wrong user or password", "left out")
		})
	}
}
