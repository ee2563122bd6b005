package login

import (
	"crypto/subtle"
	"errors"
	"maps"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// Passwords returns a function for Options.Plain that knows a fixed set of passwords, by user.
// It copies the map. A user whose password is empty can't log in.
func Passwords(byUser map[string]string) func(s *proxy.Session, user, password string) error {
	byUser = maps.Clone(byUser)
	return func(_ *proxy.Session, user, password string) error {
		want := byUser[user]
		if want == "" {
			return errUnknownUser
		}
		if subtle.ConstantTimeCompare([]byte(password), []byte(want)) != 1 {
			return errWrongPassword
		}
		return nil
	}
}

var (
	errUnknownUser   = errors.New("unknown user")
	errWrongPassword = errors.New("wrong password")
)

// plain checks a message of PLAIN: an optional authorization id, the user and the password (RFC 4616).
func (o Options) plain(s *proxy.Session, message string) (reply, *refusal) {
	fields := strings.SplitN(message, "\x00", 4)
	if len(fields) != 3 {
		return reply{}, refuse("malformed PLAIN message")
	}
	authorizationID, user, password := fields[0], fields[1], fields[2]
	if user == "" || password == "" { // an unset password would match, and LDAP takes it for an anonymous login
		return reply{}, refuse("empty user or password")
	}
	if authorizationID != "" && authorizationID != user {
		return reply{}, refuse("the authorization id isn't the user")
	}
	if err := o.Plain(s, user, password); err != nil {
		return reply{}, &refusal{wrongCredentials, withoutSecret(err, password)}
	}
	return reply{lifetime: o.Lifetime}, nil
}
