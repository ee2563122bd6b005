package login

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

type claims map[string]any

// issue returns a token of alice that lasts a minute. A change to nil removes the claim.
func issue(t *testing.T, changes claims) string {
	all := claims{"sub": "alice", "exp": time.Now().Unix() + 60}
	maps.Copy(all, changes)
	maps.DeleteFunc(all, func(_ string, value any) bool { return value == nil })
	text, err := json.Marshal(all)
	if err != nil {
		t.Fatal(err)
	}
	return "e30." + base64.RawURLEncoding.EncodeToString(text) + ".s3cret"
}

// checkSignature accepts what issue returns.
func checkSignature(_ *proxy.Session, token string) error {
	if !strings.HasPrefix(token, "e30.") || !strings.HasSuffix(token, ".s3cret") {
		return errors.New("wrong signature")
	}
	return nil
}

func (c *client) oauth(token string) *client {
	c.t.Helper()
	return c.login("OAUTHBEARER", "n,,\x01auth=Bearer "+token+"\x01\x01")
}

func connectOAuth(t *testing.T) *client {
	return connect(t, newProxy(t, Options{OAuthBearer: checkSignature}))
}

func TestTokenNeedsASubjectAndAnExpiry(t *testing.T) {
	for name, x := range map[string]struct {
		changes claims
		reason  string
	}{
		"expired":     {claims{"exp": 1}, "expired"},
		"exp 0":       {claims{"exp": 0}, "expired"},
		"far below 0": {claims{"exp": -1e99}, "expired"},
		"no exp":      {claims{"exp": nil}, `"exp"`},
		"exp as text": {claims{"exp": "NaN"}, `"exp"`},
		"no sub":      {claims{"sub": nil}, `"sub"`},
		"empty sub":   {claims{"sub": ""}, `"sub"`},
		"numeric sub": {claims{"sub": 7}, `"sub"`},
		"SUB":         {claims{"sub": nil, "SUB": "alice"}, `"sub"`},
	} {
		run(t, name, func(t *testing.T) { connectOAuth(t).oauth(issue(t, x.changes)).wantRefused(x.reason) })
	}
}

func TestVerifiersErrorGoesOnlyToTheLog(t *testing.T) {
	run(t, "signature", func(t *testing.T) {
		connectOAuth(t).oauth(issue(t, nil)+"x").wantRefusedFor("invalid token", "wrong signature")
	})
	run(t, "error with the token", func(t *testing.T) {
		repeats := func(_ *proxy.Session, token string) error { return fmt.Errorf("%s is revoked", token) }
		connect(t, newProxy(t, Options{OAuthBearer: repeats})).oauth(issue(t, nil)).wantRefusedFor("invalid token", "left out")
	})
}

func TestOAuthBearerMessages(t *testing.T) {
	for message, reason := range map[string]string{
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
		"n,,|auth=Bearer opaque||":                "isn't a JWT",
		"n,,|auth=Bearer a.b.c||":                 "isn't a JWT",
		"":                                        "malformed",
	} {
		run(t, message, func(t *testing.T) {
			c := connectOAuth(t).login("OAUTHBEARER", strings.NewReplacer("|", "\x01", "JWT", issue(t, nil)).Replace(message))
			if reason == "" {
				c.wantSession("alice", time.Minute)
			} else {
				c.wantRefused(reason)
			}
		})
	}
}

func TestUnverifiedTokenBesideAValidOneGivesNoName(t *testing.T) {
	for _, message := range []string{
		"n,,|auth=Bearer VALID|auth=Bearer FORGED||",
		"n,,|auth=Bearer FORGED|auth=Bearer VALID||",
		"n,,|auth=Bearer VALID|auth=FORGED||",
		"n,,|auth=Bearer VALID|x=\n|auth=Bearer FORGED||",
	} {
		run(t, message, func(t *testing.T) {
			tokens := strings.NewReplacer("|", "\x01", "VALID", issue(t, nil), "FORGED", issue(t, claims{"sub": "admin"})+"x")
			c := connectOAuth(t)
			c.handshake("OAUTHBEARER")
			req := &saslauthenticate.RequestData{AuthBytes: []byte(tokens.Replace(message))}
			c.exchange(req.APIKey(), req)
			c.wantEnded()
		})
	}
}

func TestSessionEndsWithItsToken(t *testing.T) {
	const ms = time.Millisecond
	for name, x := range map[string]struct{ lifetime, leeway, age, want time.Duration }{
		"new":                        {0, 10 * time.Second, 0, 70 * time.Second},
		"at exp, with leeway":        {0, 10 * time.Second, time.Minute, 10 * time.Second},
		"within the leeway":          {0, 10 * time.Second, 63 * time.Second, 7 * time.Second},
		"last millisecond of leeway": {0, 10 * time.Second, 70*time.Second - ms/2, 0},
		"after the leeway":           {0, 10 * time.Second, 71 * time.Second, 0},
		"one millisecond left":       {0, 0, time.Minute - ms, ms},
		"last millisecond":           {0, 0, time.Minute - ms/2, 0},
		"shorter Lifetime":           {time.Second, 0, 0, time.Second},
		"longer Lifetime":            {time.Hour, 0, 0, time.Minute},
		"Forever":                    {Forever, 0, 0, time.Minute},
	} {
		run(t, name, func(t *testing.T) {
			token := issue(t, nil)
			time.Sleep(x.age)
			c := connect(t, newProxy(t, Options{OAuthBearer: checkSignature, Leeway: x.leeway, Lifetime: x.lifetime})).oauth(token)
			if x.want > 0 {
				c.wantSession("alice", x.want)
			} else {
				c.wantRefused("expired")
			}
		})
	}
}

func TestSlowVerifierDoesNotLengthenTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := func(*proxy.Session, string) error {
			time.Sleep(20 * time.Second)
			return nil
		}
		c := connect(t, newProxy(t, Options{OAuthBearer: slow}))
		c.handshake("OAUTHBEARER")
		synctest.Wait() // the clock would stop if a goroutine of the connection waited for its mutex
		c.send("n,,\x01auth=Bearer " + issue(t, nil) + "\x01\x01")
		c.wantSession("alice", 40*time.Second)
	})
}
