// Package sasl follows an authentication: which frames are tokens rather than requests, and who
// the client is.
package sasl

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// Principal is who a client is. Package tap documents its fields.
type Principal struct {
	Mechanism, Name string
	Token           bool
}

// ErrMechanism is the error for an exchange whose end can't be recognized.
var ErrMechanism = errors.New("SaslHandshake v0 with a mechanism whose tokens can't be told from requests")

// State follows the authentication of a client. It takes one step at a time: while the
// answer to a step is missing, no later frame of the client is looked at.
type State struct {
	Required  bool // by the brokers' listener
	Succeeded bool // at least once
	Phase     Phase
	Pending   bool // the answer to the last step is missing
	mechanism string
	version   int16 // of the SaslHandshake request
	Left      int   // steps until the exchange is complete; 0 if that isn't known
	steps     int   // that the broker accepted
	Named     Principal
	Principal Principal // accepted by the broker
}

// Phase is how far an exchange has come.
type Phase uint8

const (
	NoExchange   Phase = iota
	handshaking        // SaslHandshake was sent
	BareTokens         // it was accepted at version 0: what follows are tokens
	gssapiTokens       // tokens of GSSAPI follow: any number, but of a known form
	InRequests         // it was accepted at a higher version: SaslAuthenticate follows
)

const gssapi = "GSSAPI"

// Idle reports whether a client's frames are ordinary requests.
func (a *State) Idle() bool { return a.Phase == NoExchange && (a.Succeeded || !a.Required) }

// Limited reports whether Limits.Unauthenticated applies.
func (a *State) Limited() bool { return a.Phase != NoExchange || a.Required && !a.Succeeded }

// Allows reports whether a request may be sent now. If not, the broker would close the
// connection; this check keeps such requests from the Handler, too.
func (a *State) Allows(key fastcodec.APIKey) bool {
	switch key {
	case fastcodec.APIVersions, fastcodec.SaslHandshake, fastcodec.SaslAuthenticate:
		return true
	}
	if a.Phase == InRequests && a.Left == 0 && a.steps > 0 {
		a.complete() // the client says that it is done; if it isn't, the broker will close
	}
	return a.Idle()
}

// IsToken reports whether a frame of a client is a token. payload has at least its
// first two bytes, if there are any.
func (a *State) IsToken(payload []byte, first bool) bool {
	switch a.Phase {
	case BareTokens:
		return true
	case gssapiTokens:
		if len(payload) == 0 || payload[0] == 0x60 || len(payload) >= 2 && payload[0] == 5 && payload[1] == 4 {
			return true
		}
		a.complete()
	case NoExchange:
		if first && len(payload) > 0 && payload[0] == 0x60 {
			a.Phase, a.mechanism = gssapiTokens, gssapi
			return true
		}
	}
	return false
}

// Token notes a token that is sent to the broker. It reports whether the broker will
// answer it: all but the last token of GSSAPI, a wrap token, are answered.
func (a *State) Token(payload []byte) (answered bool) {
	if a.Phase == gssapiTokens {
		if IsWrapToken(payload) {
			a.complete()
			return false
		}
	} else {
		a.name(payload)
	}
	a.Pending = true
	return true
}

// IsWrapToken reports whether a token of GSSAPI is the last one.
func IsWrapToken(payload []byte) bool {
	return len(payload) > 0 && payload[0] == 5 || bytes.Contains(payload[:min(len(payload), 20)], gssapiWrap)
}

// gssapiWrap is Kerberos' object identifier and the id of a wrap token of RFC 1964,
// which old types of encryption use.
var gssapiWrap = []byte("\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x02\x01")

// TokenAnswer notes the broker's answer to a token.
func (a *State) TokenAnswer(payload []byte) {
	a.Pending = false
	if a.Phase == BareTokens {
		a.stepDone(payload)
	}
}

// Request notes a SaslHandshake or SaslAuthenticate request. body is what follows its
// header.
func (a *State) Request(key fastcodec.APIKey, version int16, body []byte) {
	a.Pending = true
	if key == fastcodec.SaslHandshake {
		name, _ := fastcodec.ConsumeString(body)
		a.Phase, a.mechanism, a.version = handshaking, string(name), version
		return
	}
	consume := fastcodec.ConsumeBytes
	if version >= 2 {
		consume = fastcodec.ConsumeCompactBytes
	}
	token, _ := consume(body)
	a.name(token)
}

// Response notes the response to a SaslHandshake or SaslAuthenticate request. It
// returns ErrMechanism if the tokens that follow couldn't be told from requests.
func (a *State) Response(key fastcodec.APIKey, version int16, body []byte) error {
	a.Pending = false
	if len(body) < 2 {
		return fastcodec.ErrShort
	}
	accepted := body[0]|body[1] == 0
	if key == fastcodec.SaslAuthenticate {
		if a.Phase != InRequests || !accepted {
			return nil
		}
		message, consume := fastcodec.ConsumeNullableString, fastcodec.ConsumeBytes
		if version >= 2 {
			message, consume = fastcodec.ConsumeNullableCompactString, fastcodec.ConsumeCompactBytes
		}
		_, n := message(body[2:])
		if n < 0 {
			return fastcodec.ConsumeError(n)
		}
		token, n := consume(body[2+n:])
		if n < 0 {
			return fastcodec.ConsumeError(n)
		}
		a.stepDone(token)
		return nil
	}
	if !accepted {
		a.Phase = NoExchange
		return nil
	}
	a.Phase, a.steps = InRequests, 0
	if a.version == 0 {
		a.Phase = BareTokens
	}
	switch a.mechanism {
	case "PLAIN", "OAUTHBEARER":
		a.Left = 1
	case "SCRAM-SHA-256", "SCRAM-SHA-512":
		a.Left = 2
	case gssapi:
		if a.Left = 0; a.version == 0 {
			a.Phase = gssapiTokens
		}
	default:
		if a.Left = 0; a.version == 0 {
			return ErrMechanism
		}
	}
	return nil
}

// stepDone notes that the broker accepted a step, and answered with a token.
func (a *State) stepDone(token []byte) {
	if a.steps++; a.Left == 0 {
		return
	}
	if a.mechanism == "OAUTHBEARER" && len(token) > 0 {
		return // this says why it failed; the client's next token ends the connection
	}
	if a.Left--; a.Left == 0 {
		a.Principal = a.Named
		a.complete()
	}
}

// complete ends an exchange that succeeded.
func (a *State) complete() {
	a.Phase, a.Succeeded, a.Named = NoExchange, true, Principal{}
}

// name notes the name that the client gives in a token.
func (a *State) name(token []byte) {
	switch {
	case a.mechanism == "PLAIN":
		if parts := bytes.SplitN(token, []byte{0}, 3); len(parts) == 3 {
			a.Named = Principal{Mechanism: a.mechanism, Name: string(parts[1])}
		}
	case a.mechanism == "OAUTHBEARER":
		a.Named = Principal{Mechanism: a.mechanism, Name: subject(token)}
	case strings.HasPrefix(a.mechanism, "SCRAM-") && a.Left == 2:
		a.Named = scramUser(a.mechanism, token)
	}
}

// scramUser reads the first message of a SCRAM client: "n,,n=USER,r=NONCE,EXTENSIONS".
func scramUser(mechanism string, token []byte) Principal {
	p := Principal{Mechanism: mechanism}
	fields, named := strings.Split(string(token), ","), false
	for _, field := range fields[min(2, len(fields)):] {
		switch key, value, _ := strings.Cut(field, "="); {
		case key == "n" && !named: // a later one is an extension of the client's choice
			p.Name, named = strings.NewReplacer("=2C", ",", "=3D", "=").Replace(value), true
		case key == "tokenauth":
			p.Token = strings.EqualFold(value, "true")
		}
	}
	return p
}

// subject reads the claim "sub" of a bearer token: "n,,\x01auth=Bearer A.B.C\x01\x01",
// where B is the base64 of a JSON object.
func subject(token []byte) (sub string) {
	for _, field := range strings.Split(string(token), "\x01") {
		value, ok := strings.CutPrefix(field, "auth=")
		if !ok {
			continue
		}
		sub = "" // brokers take the last one
		parts := strings.Split(value, ".")
		if len(parts) != 3 {
			continue
		}
		text, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
		// A map, as the fields of a struct would be matched whatever their case.
		var claims map[string]json.RawMessage
		if err != nil || json.Unmarshal(text, &claims) != nil || json.Unmarshal(claims["sub"], &sub) != nil {
			sub = ""
		}
	}
	return sub
}
