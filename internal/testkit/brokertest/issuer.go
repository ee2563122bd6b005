package brokertest

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// An Issuer hands out bearer tokens, and makes brokers that check them.
type Issuer struct {
	// Valid is how long a new token is valid. If it is 0, the token never expires.
	Valid time.Duration
	// Late is how long after its expiry a token is replaced. It may be negative.
	Late time.Duration
	// JWT makes the tokens tell their expiry.
	JWT bool

	mu      sync.Mutex
	current string
	expires map[string]time.Time // zero for never
}

// Token returns the current token.
func (x *Issuer) Token(context.Context) (string, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.expires == nil {
		x.expires = map[string]time.Time{}
	} else if end := x.expires[x.current]; end.IsZero() || time.Since(end) < x.Late {
		return x.current, nil
	}
	end := time.Now().Add(x.Valid).Truncate(time.Second)
	x.current = fmt.Sprint("token", len(x.expires))
	if x.JWT {
		x.current = "e30." + base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"sub":"alice","exp":%d}`, end.Unix())) + "." + x.current
	}
	if x.Valid == 0 {
		end = time.Time{}
	}
	x.expires[x.current] = end
	return x.current, nil
}

// Broker returns a broker for one connection, whose sessions end with their tokens. Like Kafka, it accepts
// a token for 30 seconds after its expiry, gives it the lifetime 0, and closes the connection at the next request.
func (x *Issuer) Broker(answer func(Request) fastcodec.Appender) *Broker {
	var end time.Time
	b := &Broker{Mechanism: "OAUTHBEARER"}
	b.Token = func(message string) (string, error) {
		x.mu.Lock()
		defer x.mu.Unlock()
		end = x.expires[strings.Trim(strings.TrimPrefix(message, "n,,\x01auth=Bearer "), "\x01")]
		if !end.IsZero() && time.Since(end) > 30*time.Second {
			return "", errors.New("invalid_token")
		}
		b.LifetimeMs = max(time.Until(end).Milliseconds(), 0)
		return "", nil
	}
	b.Now = func() time.Time { return time.Time{} } // the check below takes the place of the Broker's own
	b.Answer = func(req Request) fastcodec.Appender {
		if !end.IsZero() && !time.Now().Before(end) {
			req.Conn.Close()
			return nil
		}
		return answer(req)
	}
	return b
}
