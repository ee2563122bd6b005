// Package jwtlogin shows how to verify a JWT for package fastcodec/proxy/login. Copy this file.
package jwtlogin

import (
	"errors"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// Verifier returns a function for the field OAuthBearer of login.Options, whose Leeway should equal leeway.
// key returns the issuer's key, and connections call it concurrently. methods are the issuer's
// signing methods, such as "RS256".
func Verifier(key jwt.Keyfunc, methods []string, issuer, audience string, leeway time.Duration) (func(*proxy.Session, string) error, error) {
	if key == nil || len(methods) == 0 || issuer == "" || audience == "" { // package jwt would skip checks
		return nil, errors.New("a JWT's verifier needs a key, methods, an issuer and an audience")
	}
	parser := jwt.NewParser(jwt.WithValidMethods(methods), jwt.WithIssuer(issuer), jwt.WithAudience(audience), jwt.WithLeeway(leeway))
	return func(_ *proxy.Session, text string) error {
		token, err := parser.Parse(text, key)
		if token != nil && signedWithEmptyKey(token) {
			return errors.New("token is signed with an empty key")
		}
		return err
	}, nil
}

// signedWithEmptyKey reports whether anyone could have made the token's HMAC. Package jwt accepts
// such a token if key returns an empty secret, such as a missing map entry or an unset variable.
func signedWithEmptyKey(token *jwt.Token) bool {
	method, ok := token.Method.(*jwt.SigningMethodHMAC)
	if !ok {
		return false
	}
	signed := token.Raw[:strings.LastIndex(token.Raw, ".")]
	empty := make([]byte, 32) // HMAC pads keys with zeros, and panics on short ones in FIPS 140-only mode
	return method.Verify(signed, token.Signature, empty) == nil
}
