package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Mechanism is a SASL mechanism with its credentials. Connections may share one.
type Mechanism struct {
	// Name is the name in the SaslHandshake request, such as "PLAIN".
	Name string
	// Start begins an authentication or re-authentication. It returns the client's first
	// message, and the function that handles each of the broker's.
	Start func(ctx context.Context) (first []byte, next Step, err error)
}

// Step returns the reply to a message of the broker, or nil if authentication has succeeded.
type Step func(challenge []byte) (reply []byte, err error)

// Plain returns the mechanism PLAIN (RFC 4616). It sends the password as it is: use TLS.
func Plain(user, password string) *Mechanism {
	return &Mechanism{"PLAIN", func(context.Context) ([]byte, Step, error) {
		if strings.Contains(user+password, "\x00") {
			return nil, nil, errors.New("user or password contains a NUL byte")
		}
		return []byte("\x00" + user + "\x00" + password), func([]byte) ([]byte, error) { return nil, nil }, nil
	}}
}

// OAuthBearer returns the mechanism OAUTHBEARER (RFC 7628). token is called for each
// authentication and re-authentication, and must return when its context ends. extensions
// are sent with the token (KIP-342); most clusters need none.
func OAuthBearer(token func(context.Context) (string, error), extensions map[string]string) *Mechanism {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(extensions)) {
		pairs = append(pairs, key+"="+extensions[key])
	}
	return &Mechanism{"OAUTHBEARER", func(ctx context.Context) ([]byte, Step, error) {
		bearer, err := token(ctx)
		if err != nil {
			return nil, nil, fmt.Errorf("get token: %w", err)
		}
		const separator = "\x01"
		if bearer == "" || strings.Contains(bearer+strings.Join(pairs, ""), separator) {
			return nil, nil, errors.New("the token is empty, or it or an extension contains the byte 0x01")
		}
		parts := slices.Concat([]string{"n,,", "auth=Bearer " + bearer}, pairs, []string{separator})
		var refusal error
		return []byte(strings.Join(parts, separator)), func(challenge []byte) ([]byte, error) {
			if refusal != nil || len(challenge) == 0 {
				return nil, refusal
			}
			// A challenge is a refusal. The broker sends its error code once it is acknowledged.
			refusal = fmt.Errorf("token refused: %s", quotePeer(challenge, bearer))
			return []byte(separator), nil
		}, nil
	}}
}

// secretOf returns the password or token in a mechanism's first message, or "" if it has none.
func secretOf(mechanism string, first []byte) (secret string) {
	switch text := string(first); mechanism {
	case "PLAIN":
		secret = text[strings.LastIndexByte(text, 0)+1:]
	case "OAUTHBEARER":
		_, text, _ = strings.Cut(text, "auth=Bearer ")
		secret, _, _ = strings.Cut(text, "\x01")
	}
	return secret
}

// quotePeer quotes the peer's text for an error. If that contains the secret, all of it is
// hidden: a gap in a known sentence would give the secret away.
func quotePeer(text []byte, secret string) string {
	if secret != "" && strings.Contains(string(text), secret) {
		return "<hidden>"
	}
	return fmt.Sprintf("%.300q", text)
}
