package client

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/internal/jwtclaims"
)

// lateMost is how long after its expiry a bearer token is expected to be replaced. By default, Kafka
// accepts it for half of that time.
const lateMost = time.Minute

// session is the time for which an authentication holds (KIP-368).
type session struct {
	renewAt time.Time // zero if it doesn't expire
	renewed time.Time // the end of the last re-authentication

	lifetime, margin time.Duration // of the last session; it is renewed that long before its end

	bearer [sha256.Size]byte // the hash of the last message of OAUTHBEARER that got a lifetime
}

// grant notes the lifetime that the broker has given to a message which was sent at start.
// bearer is that message if the mechanism is OAUTHBEARER, and else nil.
//
// The lifetime 0 means that the session doesn't expire. But Kafka also gives it to a token that has just
// expired, and then closes the connection at the next request.
func (s *session) grant(start time.Time, lifetimeMs int64, bearer []byte) {
	switch {
	case lifetimeMs > 0 && lifetimeMs < math.MaxInt64/int64(time.Millisecond):
		s.begin(start, time.Duration(lifetimeMs)*time.Millisecond)
		s.bearer = sha256.Sum256(bearer)
	case lifetimeMs == 0 && bearer != nil && s.hasExpired(bearer):
		s.begin(start, 0)
	default:
		s.renewAt = time.Time{}
	}
}

// hasExpired reports whether a token got the lifetime 0 for its expiry: it had a lifetime before, or it is
// a JWT that has just expired. A broker that accepts a much older JWT evidently ignores the expiry.
func (s *session) hasExpired(bearer []byte) bool {
	_, exp := jwtclaims.Read(bearer, "")
	late := time.Since(time.Unix(exp, 0))
	return sha256.Sum256(bearer) == s.bearer || 0 <= late && late < lateMost
}

// begin notes a session that has begun at start or later. Its last fifth is left for a request that is on its way.
//
// While a token is kept until it expires, each session is only the rest of the previous one. So a session that
// is shorter than that keeps its margin, up to a second. Sessions that are all short would stall with such a margin.
func (s *session) begin(start time.Time, lifetime time.Duration) {
	margin := lifetime / 5
	if lifetime < s.lifetime {
		margin = max(margin, min(s.margin, time.Second))
	}
	s.lifetime, s.margin = lifetime, margin
	s.renewAt = start.Add(lifetime - margin)
}

func (s *session) due() bool { return !s.renewAt.IsZero() && time.Until(s.renewAt) <= 0 }

// isSpent reports whether the session has been due from its start, as when its token expires.
func (s *session) isSpent() bool { return !s.renewAt.IsZero() && s.lifetime <= s.margin }

// reauthenticate renews the session. While its token is about to expire or has expired, it waits for the next one.
func (c *Conn) reauthenticate(ctx context.Context) error {
	for try := range lateMost / time.Second {
		switch err := c.renewOnce(ctx); {
		case err != nil && try > 0 && c.session.lifetime == 0:
			return fmt.Errorf("re-authentication: the token has expired: %w", err)
		case err != nil:
			return fmt.Errorf("re-authentication: %w", err)
		case !c.session.isSpent():
			return nil
		}
	}
	return errors.New("re-authentication: the token has expired, and isn't replaced")
}

// renewOnce logs in again. Brokers allow that even after the session has expired, so idle
// connections need no timer. They allow it only once per second.
func (c *Conn) renewOnce(ctx context.Context) error {
	ctx, cancel := withTimeout(ctx, c.timeout)
	defer cancel()
	select {
	case <-time.After(time.Until(c.session.renewed.Add(time.Second))):
	case <-ctx.Done():
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := c.authenticate(ctx); err != nil {
		return err
	}
	c.session.renewed = time.Now()
	return nil
}
