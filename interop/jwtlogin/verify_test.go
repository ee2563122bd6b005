package jwtlogin

import (
	"crypto/ed25519"
	"maps"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

var issuerKey = []byte("the issuer's key, of enough bytes")

// sign returns a token of alice that lasts a minute. A change to nil removes the claim.
func sign(t *testing.T, method jwt.SigningMethod, key any, changes jwt.MapClaims) string {
	claims := jwt.MapClaims{"sub": "alice", "iss": "https://issuer.example", "aud": "kafka", "exp": time.Now().Unix() + 60}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == nil })
	token, err := jwt.NewWithClaims(method, claims).SignedString(key)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// verify checks a token with a Verifier that has one method and key, and a minute of leeway.
func verify(t *testing.T, method jwt.SigningMethod, key any, token string) error {
	keyOf := func(*jwt.Token) (any, error) { return key, nil }
	check, err := Verifier(keyOf, []string{method.Alg()}, "https://issuer.example", "kafka", time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	return check(nil, token)
}

func wantError(t *testing.T, name string, err error, cause string) {
	t.Helper()
	if (err == nil) != (cause == "") || err != nil && !strings.Contains(err.Error(), cause) {
		t.Errorf("%s: got %v, want %q", name, err, cause)
	}
}

func TestVerifierChecksClaims(t *testing.T) {
	for name, x := range map[string]struct {
		changes jwt.MapClaims
		cause   string
	}{
		"wrong issuer":   {jwt.MapClaims{"iss": "https://other.example"}, "invalid issuer"},
		"no issuer":      {jwt.MapClaims{"iss": nil}, "iss claim is required"},
		"wrong audience": {jwt.MapClaims{"aud": "mail"}, "invalid audience"},
		"no audience":    {jwt.MapClaims{"aud": nil}, "aud claim is required"},
		"expired":        {jwt.MapClaims{"exp": 1}, "expired"},
		"not yet valid":  {jwt.MapClaims{"nbf": time.Now().Unix() + 3600}, "not valid yet"},
		"in the leeway":  {jwt.MapClaims{"exp": time.Now().Unix() - 1}, ""},
	} {
		token := sign(t, jwt.SigningMethodHS256, issuerKey, x.changes)
		wantError(t, name, verify(t, jwt.SigningMethodHS256, issuerKey, token), x.cause)
	}
}

func TestVerifierRefusesMalformedTokens(t *testing.T) {
	for _, token := range []string{"", "opaque", "a.b", "a.b.c", "a.b.c.d"} {
		wantError(t, token, verify(t, jwt.SigningMethodHS256, issuerKey, token), "malformed")
	}
}

func TestVerifierRefusesWrongSignatures(t *testing.T) {
	for method, key := range map[jwt.SigningMethod]any{
		jwt.SigningMethodHS256: []byte("another key"),
		jwt.SigningMethodHS512: issuerKey,
		jwt.SigningMethodNone:  jwt.UnsafeAllowNoneSignatureType,
	} {
		wantError(t, method.Alg(), verify(t, jwt.SigningMethodHS256, issuerKey, sign(t, method, key, nil)), "signature is invalid")
	}
}

func keySet(keys ...jwt.VerificationKey) jwt.VerificationKeySet {
	return jwt.VerificationKeySet{Keys: keys}
}

func TestVerifierRefusesTheEmptyKey(t *testing.T) {
	for name, key := range map[string]any{
		"unknown kid":              map[string][]byte{"known": issuerKey}["unknown"],
		"unset variable":           []byte(""),
		"unfilled array":           make([]byte, 64),
		"first of a set":           keySet([]byte(""), issuerKey),
		"last of a set":            keySet(issuerKey, []byte("")),
		"only the issuer lacks it": issuerKey,
	} {
		for _, method := range []jwt.SigningMethod{jwt.SigningMethodHS256, jwt.SigningMethodHS384, jwt.SigningMethodHS512} {
			wantError(t, name+"/"+method.Alg(), verify(t, method, key, sign(t, method, []byte{}, nil)), "empty key")
		}
	}
}

// A remoteMethod has its own key, like a method that asks a key service.
type remoteMethod struct{ jwt.SigningMethod }

func (remoteMethod) Alg() string { return "remote" }

func (m remoteMethod) Verify(text string, signature []byte, _ any) error {
	return m.SigningMethod.Verify(text, signature, issuerKey)
}

func TestVerifierAcceptsOtherKeys(t *testing.T) {
	private := ed25519.NewKeyFromSeed(issuerKey[:ed25519.SeedSize])
	remote := remoteMethod{jwt.SigningMethodHS256}
	jwt.RegisterSigningMethod(remote.Alg(), func() jwt.SigningMethod { return remote })
	for name, x := range map[string]struct {
		method             jwt.SigningMethod
		signing, verifying any
	}{
		"one byte":            {jwt.SigningMethodHS256, []byte("k"), []byte("k")},
		"before an empty key": {jwt.SigningMethodHS384, issuerKey, keySet(issuerKey, []byte(""))},
		"after an empty key":  {jwt.SigningMethodHS512, issuerKey, keySet([]byte(""), issuerKey)},
		"public":              {jwt.SigningMethodEdDSA, private, private.Public()},
		"remote":              {remote, issuerKey, nil},
	} {
		wantError(t, name, verify(t, x.method, x.verifying, sign(t, x.method, x.signing, nil)), "")
	}
}

// In this mode, which only a new process can enter, HMAC panics if its key is short.
func TestVerifierInFIPSOnlyMode(t *testing.T) {
	if os.Getenv("GODEBUG") == "fips140=only" {
		wantError(t, "HS256", verify(t, jwt.SigningMethodHS256, issuerKey, sign(t, jwt.SigningMethodHS256, issuerKey, nil)), "")
		return
	}
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "GODEBUG=fips140=only")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

func TestVerifierNeedsItsSettings(t *testing.T) {
	key := func(*jwt.Token) (any, error) { return issuerKey, nil }
	methods := []string{"HS256"}
	for name, x := range map[string]struct {
		key              jwt.Keyfunc
		methods          []string
		issuer, audience string
	}{
		"key":      {nil, methods, "issuer", "kafka"},
		"methods":  {key, nil, "issuer", "kafka"},
		"issuer":   {key, methods, "", "kafka"},
		"audience": {key, methods, "issuer", ""},
	} {
		_, err := Verifier(x.key, x.methods, x.issuer, x.audience, 0)
		wantError(t, name, err, "needs")
	}
}
