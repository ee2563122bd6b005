package login

import (
	"crypto/hmac"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/xdg-go/scram"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

const (
	scramSHA256 = "SCRAM-SHA-256"
	scramSHA512 = "SCRAM-SHA-512"

	// maxFirstMessage bounds what a stranger can make the proxy keep between SCRAM's steps.
	// A client's first message has a name and a nonce, usually in under 100 bytes.
	maxFirstMessage = 4096
)

var scramHashes = map[string]scram.HashGeneratorFcn{scramSHA256: scram.SHA256, scramSHA512: scram.SHA512}

// Credentials are what a server stores of a password for one SCRAM mechanism (RFC 5802).
// Keep them secret, since they let their reader test guesses of the password.
type Credentials struct {
	Salt       []byte
	Iterations int
	StoredKey  []byte
	ServerKey  []byte
}

// DeriveCredentials derives a user's credentials for "SCRAM-SHA-256" or "SCRAM-SHA-512", as Kafka does.
// Call it once per password, and store the result. Each call picks a new random salt,
// so a function that derives at every call refuses even the right password.
func DeriveCredentials(mechanism, password string) (Credentials, error) {
	hash := scramHashes[mechanism]
	if hash == nil {
		return Credentials{}, errors.New("login: unknown mechanism: want SCRAM-SHA-256 or SCRAM-SHA-512")
	}
	if password == "" {
		return Credentials{}, errors.New("login: empty password")
	}
	client, err := hash.NewClientUnprepped("", password, "") // Kafka doesn't apply SASLprep
	if err != nil {
		return Credentials{}, fmt.Errorf("login: %w", err)
	}
	stored, err := client.GetStoredCredentialsWithError(scram.KeyFactors{Salt: rand.Text(), Iters: 4096})
	if err != nil {
		return Credentials{}, fmt.Errorf("login: %w", err)
	}
	return Credentials{Salt: []byte(stored.Salt), Iterations: stored.Iters, StoredKey: stored.StoredKey, ServerKey: stored.ServerKey}, nil
}

// scramMechanism has the settings of SCRAM with one hash.
type scramMechanism struct {
	hash     scram.HashGeneratorFcn
	lookup   func(*proxy.Session, string) (Credentials, error)
	lifetime time.Duration
}

// find returns a user's credentials. A lookup in a map gives empty ones for an unknown user.
func (m scramMechanism) find(s *proxy.Session, user string) (scram.StoredCredentials, error) {
	c, err := m.lookup(s, user)
	switch size := m.hash().Size(); {
	case err != nil:
		return scram.StoredCredentials{}, errors.New(err.Error()) // see withoutSecret
	case len(c.StoredKey) == 0:
		return scram.StoredCredentials{}, errors.New("the user has no credentials")
	case len(c.StoredKey) != size:
		return scram.StoredCredentials{}, fmt.Errorf("the user's StoredKey has %d bytes, but this mechanism needs %d", len(c.StoredKey), size)
	}
	factors := scram.KeyFactors{Salt: string(c.Salt), Iters: c.Iterations}
	return scram.StoredCredentials{KeyFactors: factors, StoredKey: c.StoredKey, ServerKey: c.ServerKey}, nil
}

// scramExchange is the state of a connection between the two steps of a login.
// The errors of its conversation quote the client's message, so they are never logged.
type scramExchange struct {
	scramMechanism
	conversation *scram.ServerConversation
	storedKey    []byte // as the first step found it
}

// challenge answers the first message, which names the user.
func (m scramMechanism) challenge(s *proxy.Session, message string) (reply, *refusal) {
	if len(message) > maxFirstMessage {
		return reply{}, refuse(fmt.Sprintf("SCRAM message of %d bytes exceeds the limit of %d", len(message), maxFirstMessage))
	}
	if strings.Contains(strings.ToLower(message), ",tokenauth=true") { // it would set Principal.Token
		return reply{}, refuse("delegation tokens aren't supported")
	}
	x := &scramExchange{scramMechanism: m}
	var lookupErr error
	server, err := m.hash.NewServer(func(user string) (found scram.StoredCredentials, _ error) {
		found, lookupErr = m.find(s, user)
		x.storedKey = found.StoredKey
		return found, lookupErr
	})
	if err != nil {
		return reply{}, &refusal{wrongCredentials, err}
	}
	x.conversation = server.NewConversation()
	token, err := x.conversation.Step(message)
	if lookupErr != nil {
		return reply{}, &refusal{wrongCredentials, lookupErr}
	}
	if err != nil {
		return reply{}, refuse("malformed SCRAM message")
	}
	return reply{token: token, next: x.verify}, nil
}

// verify answers the last message, which has the proof.
func (x *scramExchange) verify(s *proxy.Session, message string) (reply, *refusal) {
	token, err := x.conversation.Step(message)
	if token == scram.ErrInvalidProof {
		return reply{}, &refusal{wrongCredentials, errWrongPassword}
	}
	if err != nil || !x.conversation.Valid() {
		return reply{}, refuse("malformed SCRAM message, or a wrong nonce as from librdkafka before 2.6.1")
	}
	// A client can delay its proof until its user was removed, or has a new password.
	user := x.conversation.Username()
	current, err := x.find(s, user)
	if err != nil {
		return reply{}, &refusal{wrongCredentials, err}
	}
	if !hmac.Equal(current.StoredKey, x.storedKey) {
		return reply{}, &refusal{wrongCredentials, errors.New("the user's credentials have changed during the login")}
	}
	if id := x.conversation.AuthzID(); id != "" && id != user {
		return reply{}, refuse("the authorization id isn't the user")
	}
	return reply{token: token, lifetime: x.lifetime}, nil
}
