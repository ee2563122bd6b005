package logins

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/xdg-go/scram"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// SCRAM logs clients in with a user name and a password.
// librdkafka needs release 2.6.1 or later, since earlier ones send a wrong nonce.
type SCRAM struct {
	Mechanism string // "SCRAM-SHA-256" or "SCRAM-SHA-512"

	// Lookup returns the stored credentials of the user with exactly that name, or an error.
	// Connections call it concurrently. Its errors reach neither the client nor the log,
	// so log them yourself. Make the credentials beforehand, with [DeriveCredentials].
	Lookup scram.CredentialLookup

	// Lifetime is how long a session lasts, and so how long a removed user can still send requests.
	//
	// Clients that don't renew their sessions, such as kafka-go, can silently lose records at each
	// expiry. See the field SASL of [proxy.Options] for those clients and the settings that they need.
	Lifetime time.Duration
}

var scramHashes = map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}

// DeriveCredentials derives a user's stored credentials for a mechanism, as Kafka does.
// Call it once per password, and store the result. Each call picks a new random salt,
// so a Lookup that derives at every call refuses even the right password.
func DeriveCredentials(mechanism, password string) (scram.StoredCredentials, error) {
	hash := scramHashes[mechanism]
	if hash == nil {
		return scram.StoredCredentials{}, errors.New("unknown mechanism: want SCRAM-SHA-256 or SCRAM-SHA-512")
	}
	if password == "" {
		return scram.StoredCredentials{}, errors.New("empty password")
	}
	client, err := hash.NewClientUnprepped("", password, "") // Kafka doesn't apply SASLprep
	if err != nil {
		return scram.StoredCredentials{}, err
	}
	return client.GetStoredCredentialsWithError(scram.KeyFactors{Salt: rand.Text(), Iters: 4096})
}

// Handler returns a Handler that answers logins, and refuses handshakes for other mechanisms.
// In a Chain of logins, only the first works, so run a Server for each mechanism.
// Set Options.SASL, or clients can skip the login. Use TLS, since SCRAM doesn't protect later requests.
func (s SCRAM) Handler() (*proxy.Handler, error) {
	if scramHashes[s.Mechanism] == nil || s.Lookup == nil || s.Lifetime < time.Millisecond { // a session of 0 ms would never end
		return nil, errors.New("SCRAM needs the Mechanism SCRAM-SHA-256 or SCRAM-SHA-512, Lookup, and a Lifetime of at least 1 ms")
	}
	var exchanges sync.Map // by Session; other Handlers of a Chain may be using Session.Value
	var h proxy.Handler
	h.HandleRequest(fastcodec.SaslHandshake, func(r *proxy.Request) {
		var req saslhandshake.Request
		resp := saslhandshake.ResponseData{Mechanisms: [][]byte{[]byte(s.Mechanism)}}
		if r.Parse(&req) != nil || string(req.Mechanism()) != s.Mechanism {
			resp.ErrorCode = fastcodec.CodeUnsupportedSaslMechanism
		}
		r.Answer(&resp)
	})
	h.HandleRequest(fastcodec.SaslAuthenticate, func(r *proxy.Request) {
		var req saslauthenticate.Request
		if r.Parse(&req) != nil {
			return // the connection ends
		}
		session := r.Session()
		exchange, known := exchanges.LoadOrStore(session, &scramExchange{SCRAM: s})
		if !known {
			context.AfterFunc(session.Context(), func() { exchanges.Delete(session) })
		}
		resp, err := exchange.(*scramExchange).step(string(req.AuthBytes()), session.Principal())
		if err != nil {
			r.Refuse(fastcodec.CodeSaslAuthenticationFailed, err.Error())
			return
		}
		r.Answer(resp)
	})
	return &h, nil
}

// scramExchange is the state of a connection between the two steps of a login.
type scramExchange struct {
	SCRAM
	conversation *scram.ServerConversation
	storedKey    []byte // as the first step found it
}

var errCredentials = errors.New("wrong user or password")

// step answers a client's message. The proxy enforces the order of the steps.
func (x *scramExchange) step(message string, current proxy.Principal) (*saslauthenticate.ResponseData, error) {
	if x.conversation == nil || x.conversation.Done() {
		return x.challenge(message)
	}
	return x.verify(message, current)
}

// challenge answers the first message, which names the user.
func (x *scramExchange) challenge(message string) (*saslauthenticate.ResponseData, error) {
	if strings.Contains(strings.ToLower(message), ",tokenauth=true") { // it would set Principal.Token
		return nil, errors.New("delegation tokens aren't supported")
	}
	server, err := scramHashes[x.Mechanism].NewServer(func(user string) (scram.StoredCredentials, error) {
		credentials, err := x.Lookup(user)
		x.storedKey = credentials.StoredKey
		return credentials, err
	})
	if err != nil {
		return nil, err
	}
	x.conversation = server.NewConversation()
	reply, err := x.conversation.Step(message)
	if err != nil {
		return nil, errCredentials
	}
	return &saslauthenticate.ResponseData{AuthBytes: []byte(reply)}, nil
}

// verify answers the last message, which has the proof.
func (x *scramExchange) verify(message string, current proxy.Principal) (*saslauthenticate.ResponseData, error) {
	reply, err := x.conversation.Step(message)
	if err != nil || !x.conversation.Valid() {
		return nil, errCredentials
	}
	// A client can delay its proof until its user was removed, or has a new password.
	user := x.conversation.Username()
	credentials, err := x.Lookup(user)
	if err != nil || !hmac.Equal(credentials.StoredKey, x.storedKey) {
		return nil, errCredentials
	}
	if id := x.conversation.AuthzID(); id != "" && id != user {
		return nil, errors.New("the authorization id isn't the user")
	}
	loggedIn := current.Mechanism != "" && current.Mechanism != "SSL" // a certificate isn't a login
	if loggedIn && current.Name != user {
		return nil, errors.New("the connection has logged in as another user")
	}
	return &saslauthenticate.ResponseData{AuthBytes: []byte(reply), SessionLifetimeMs: x.Lifetime.Milliseconds()}, nil
}
