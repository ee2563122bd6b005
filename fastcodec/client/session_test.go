package client_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func connectWithTokens(t *testing.T, tokens *brokertest.Issuer, timeout time.Duration) *client.Conn {
	return connect(t, tokens.Broker(echo), client.Options{SASL: client.OAuthBearer(tokens.Token, nil), Timeout: timeout})
}

// pingFor sends requests for some time, and returns how long the slowest took.
func pingFor(t *testing.T, c *client.Conn, d time.Duration) (slowest time.Duration) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(170 * time.Millisecond) {
		sent := time.Now()
		must(t, ping(t.Context(), c, "group"))
		slowest = max(slowest, time.Since(sent))
	}
	return slowest
}

func TestRequestsWaitForATokenThatIsReplacedLate(t *testing.T) {
	for late, most := range map[time.Duration]time.Duration{
		-5 * time.Second:       0,
		0:                      2 * time.Second,
		900 * time.Millisecond: 3 * time.Second,
		5 * time.Second:        7 * time.Second,
	} {
		t.Run(late.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := connectWithTokens(t, &brokertest.Issuer{Valid: 20 * time.Second, Late: late}, 0)
				if slowest := pingFor(t, c, 2*time.Minute); slowest > most {
					t.Errorf("a request took %v, want at most %v", slowest, most)
				}
			})
		})
	}
}

// The connection has never had a session with that token.
func TestExpiredJWTIsRecognized(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tokens := &brokertest.Issuer{Valid: time.Minute, Late: 5 * time.Second, JWT: true}
		idle := connectWithTokens(t, tokens, 0)
		time.Sleep(61 * time.Second)
		must(t, ping(t.Context(), connectWithTokens(t, tokens, 0), "first login"))
		time.Sleep(61 * time.Second)
		must(t, ping(t.Context(), idle, "renewal"))
	})
}

func TestRenewalWithATokenThatNeverExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tokens := &brokertest.Issuer{Valid: time.Minute, Late: -20 * time.Second}
		c := connectWithTokens(t, tokens, 0)
		tokens.Valid = 0
		if slowest := pingFor(t, c, 2*time.Minute); slowest > 0 {
			t.Errorf("a request took %v", slowest)
		}
	})
}

// Some brokers end no session, and test clusters may ignore a token's expiry.
func TestLifetimeZeroWithAJWTThatHasNotJustExpired(t *testing.T) {
	for _, age := range []time.Duration{0, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			token, _ := (&brokertest.Issuer{Valid: 5 * time.Second, JWT: true}).Token(t.Context())
			time.Sleep(age)
			b := &brokertest.Broker{Answer: echo, Mechanism: "OAUTHBEARER", Token: func(string) (string, error) { return "", nil }}
			c := connect(t, b, client.Options{SASL: client.OAuthBearer(func(context.Context) (string, error) { return token, nil }, nil)})
			if slowest := pingFor(t, c, 10*time.Second); slowest > 0 {
				t.Errorf("age %v: a request took %v", age, slowest)
			}
		})
	}
}

func TestWaitForATokenEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connectWithTokens(t, &brokertest.Issuer{Valid: time.Minute, Late: time.Hour}, 20500*time.Millisecond)
		time.Sleep(time.Minute)
		err := ping(t.Context(), c, "times out")
		wantError(t, err, "the token has expired")
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error %v, want a timeout", err)
		}
		if err := ping(t.Context(), c, "is refused"); !errors.Is(err, fastcodec.CodeSaslAuthenticationFailed.Err()) {
			t.Errorf("error %v, want SASL_AUTHENTICATION_FAILED", err)
		}
	})
}
