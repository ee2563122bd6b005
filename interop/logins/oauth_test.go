package logins

import (
	"crypto/ed25519"
	"maps"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

var issuerKey = []byte("the issuer's key, of enough bytes")

func newOAuth(leeway time.Duration) OAuth {
	key := func(*jwt.Token) (any, error) { return issuerKey, nil }
	return OAuth{Key: key, Methods: []string{"HS256"}, Issuer: "https://issuer.example", Audience: "kafka", Leeway: leeway}
}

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

func issue(t *testing.T, changes jwt.MapClaims) string {
	return sign(t, jwt.SigningMethodHS256, issuerKey, changes)
}

func bearer(token string) string { return "n,,\x01auth=Bearer " + token + "\x01\x01" }

func (c *client) oauth(message string) *client {
	c.t.Helper()
	c.handshake("OAUTHBEARER")
	c.send(message)
	return c
}

func connectOAuth(t *testing.T) *client { return connect(t, newProxy(t, newOAuth(0))) }

func TestOAuthRefusesWrongClaims(t *testing.T) {
	for name, x := range map[string]struct {
		changes jwt.MapClaims
		cause   string
	}{
		"wrong issuer":   {jwt.MapClaims{"iss": "https://other.example"}, "invalid issuer"},
		"no issuer":      {jwt.MapClaims{"iss": nil}, "iss claim is required"},
		"wrong audience": {jwt.MapClaims{"aud": "mail"}, "invalid audience"},
		"no audience":    {jwt.MapClaims{"aud": nil}, "aud claim is required"},
		"expired":        {jwt.MapClaims{"exp": 1}, "expired"},
		"no exp":         {jwt.MapClaims{"exp": nil}, "exp claim is required"},
		"no sub":         {jwt.MapClaims{"sub": nil}, "no subject"},
		"numeric sub":    {jwt.MapClaims{"sub": 7}, "no subject"},
		"SUB":            {jwt.MapClaims{"sub": nil, "SUB": "alice"}, "no subject"},
	} {
		run(t, name, func(t *testing.T) {
			connectOAuth(t).oauth(bearer(issue(t, x.changes))).wantRefused(x.cause)
		})
	}
}

func TestOAuthRefusesWrongSignatures(t *testing.T) {
	for method, key := range map[jwt.SigningMethod]any{
		jwt.SigningMethodHS256: []byte("another key"),
		jwt.SigningMethodHS512: issuerKey,
		jwt.SigningMethodNone:  jwt.UnsafeAllowNoneSignatureType,
	} {
		run(t, method.Alg(), func(t *testing.T) {
			connectOAuth(t).oauth(bearer(sign(t, method, key, nil))).wantRefused("signature is invalid")
		})
	}
}

// connectWithKey connects to a sample whose Key returns key, and that has 10 s of leeway.
func connectWithKey(t *testing.T, method jwt.SigningMethod, key any) *client {
	o := newOAuth(10 * time.Second)
	o.Methods = []string{method.Alg()}
	o.Key = func(*jwt.Token) (any, error) { return key, nil }
	return connect(t, newProxy(t, o))
}

func keySet(keys ...jwt.VerificationKey) jwt.VerificationKeySet {
	return jwt.VerificationKeySet{Keys: keys}
}

func TestOAuthRefusesTheEmptyKey(t *testing.T) {
	for name, key := range map[string]any{
		"unknown kid":              map[string][]byte{"known": issuerKey}["unknown"],
		"unset variable":           []byte(""),
		"unfilled array":           make([]byte, 64),
		"first of a set":           keySet([]byte(""), issuerKey),
		"last of a set":            keySet(issuerKey, []byte("")),
		"only the issuer lacks it": issuerKey,
	} {
		for _, method := range []jwt.SigningMethod{jwt.SigningMethodHS256, jwt.SigningMethodHS384, jwt.SigningMethodHS512} {
			run(t, name+"/"+method.Alg(), func(t *testing.T) {
				message := bearer(sign(t, method, []byte{}, nil))
				connectWithKey(t, method, key).oauth(message).wantRefused("empty key")
				time.Sleep(63 * time.Second) // into the leeway
				connectWithKey(t, method, key).oauth(message).wantRefused("empty key")
			})
		}
	}
}

// A remoteMethod has its own key, like a method that asks a key service.
type remoteMethod struct{ jwt.SigningMethod }

func (remoteMethod) Alg() string { return "remote" }

func (m remoteMethod) Verify(text string, signature []byte, _ any) error {
	return m.SigningMethod.Verify(text, signature, issuerKey)
}

func TestOAuthAcceptsOtherKeys(t *testing.T) {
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
		run(t, name, func(t *testing.T) {
			message := bearer(sign(t, x.method, x.signing, nil))
			connectWithKey(t, x.method, x.verifying).oauth(message).wantSession("alice", 70*time.Second)
		})
	}
}

// In this mode, which only a new process can enter, HMAC panics if its key is short.
func TestOAuthInFIPSOnlyMode(t *testing.T) {
	if os.Getenv("GODEBUG") == "fips140=only" {
		if _, err := newOAuth(0).verify(bearer(issue(t, nil)), proxy.Principal{}); err != nil {
			t.Error(err)
		}
		return
	}
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "GODEBUG=fips140=only")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

func TestOAuthMessages(t *testing.T) {
	for message, cause := range map[string]string{
		"n,,|auth=Bearer JWT||":                   "",
		"n,a=alice,|host=h|auth=bearer JWT|x=y||": "",
		"n,a=bob,|auth=Bearer JWT||":              "authorization id",
		"n,,|auth=Bearer JWT extra||":             "malformed",
		"n,,|xauth=Bearer JWT||":                  "malformed",
		"xn,,|auth=Bearer JWT||":                  "malformed",
		"y,,|auth=Bearer JWT||":                   "malformed",
		",,|auth=Bearer JWT||":                    "malformed",
		"n,,|auth=Basic JWT||":                    "malformed",
		"n,,|auth= JWT||":                         "malformed",
		"n,,|auth=Bearer opaque||":                "malformed",
		"n,,|auth=Bearer a.b.c||":                 "malformed",
		"":                                        "malformed",
	} {
		run(t, message, func(t *testing.T) {
			c := connectOAuth(t).oauth(strings.NewReplacer("|", "\x01", "JWT", issue(t, nil)).Replace(message))
			if cause == "" {
				c.wantSession("alice", time.Minute)
			} else {
				c.wantRefused(cause)
			}
		})
	}
}

func TestOAuthSessionEndsWithItsToken(t *testing.T) {
	const ms = time.Millisecond
	for name, x := range map[string]struct{ leeway, age, want time.Duration }{
		"new":                        {10 * time.Second, 0, 70 * time.Second},
		"at exp, with leeway":        {10 * time.Second, time.Minute, 10 * time.Second},
		"within the leeway":          {10 * time.Second, 63 * time.Second, 7 * time.Second},
		"last millisecond of leeway": {10 * time.Second, 70*time.Second - ms/2, 0},
		"after the leeway":           {10 * time.Second, 71 * time.Second, 0},
		"one millisecond left":       {0, time.Minute - ms, ms},
		"last millisecond":           {0, time.Minute - ms/2, 0},
	} {
		run(t, name, func(t *testing.T) {
			token := issue(t, nil)
			time.Sleep(x.age)
			c := connect(t, newProxy(t, newOAuth(x.leeway))).oauth(bearer(token))
			if x.want > 0 {
				c.wantSession("alice", x.want)
			} else {
				c.wantRefused("expired")
			}
		})
	}
}

func TestOAuthRenewsOnlyForTheSameUser(t *testing.T) {
	renewAs := func(t *testing.T, user string) *client {
		c := connectOAuth(t).oauth(bearer(issue(t, nil)))
		time.Sleep(50 * time.Second)
		return c.oauth(bearer(issue(t, jwt.MapClaims{"sub": user})))
	}
	run(t, "alice", func(t *testing.T) { renewAs(t, "alice").wantSession("alice", time.Minute) })
	run(t, "bob", func(t *testing.T) { renewAs(t, "bob").wantRefused("another user") })
	for earlier, want := range mayAliceFollow {
		if _, err := newOAuth(0).verify(bearer(issue(t, nil)), earlier); (err == nil) != want {
			t.Errorf("after %+v: %v; want accepted: %v", earlier, err, want)
		}
	}
}

func TestOAuthOffersOneMechanism(t *testing.T) { connectOAuth(t).wantOnly("OAUTHBEARER") }

func TestOAuthNeedsItsSettings(t *testing.T) {
	for name, unset := range map[string]func(*OAuth){
		"Key":      func(o *OAuth) { o.Key = nil },
		"Methods":  func(o *OAuth) { o.Methods = nil },
		"Issuer":   func(o *OAuth) { o.Issuer = "" },
		"Audience": func(o *OAuth) { o.Audience = "" },
	} {
		o := newOAuth(0)
		unset(&o)
		if _, err := o.Handler(); err == nil {
			t.Errorf("no error without %s", name)
		}
	}
}
