// The lifetime of a login.

package proxy

import (
	"math"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// longestLifetime is the longest Duration, in ms. A lifetime of this size or more never ends,
// whatever its sign, since time.Until returns the lowest Duration for a zero Time.
const longestLifetime = math.MaxInt64 / int64(time.Millisecond)

func (l *login) expired() bool { return !l.expires.IsZero() && time.Until(l.expires) < 0 }

// hasRunOut reports whether the current step's lifetime is a Handler's, and is over already.
// Such a login must fail: if it were accepted as expired, producers with acks 0 would lose records.
func (l *login) hasRunOut(ms int64) bool {
	if ms == 0 || ms == -1 {
		return l.local && expiresNow(time.Unix(l.Expiry, 0))
	}
	return isPast(ms) && ms != l.offered
}

// isPast reports whether a lifetime is negative, and isn't one of those that mean "never".
func isPast(ms int64) bool { return -longestLifetime < ms && ms < -1 }

// expiresNow reports whether a lifetime of 0 or -1 may be the rounded time until exp, rather than "never".
// It allows one second for the fraction that exp lacks, and one for the Handler's answer to arrive.
func expiresNow(exp time.Time) bool {
	left := time.Until(exp)
	return -2*time.Second < left && left < time.Millisecond
}

// unwrittenLifetime returns the lifetime in a Handler's response to SaslAuthenticate v0, which has
// no field for it. For other responses, it returns 0.
func unwrittenLifetime(key fastcodec.APIKey, version int16, m fastcodec.Appender) int64 {
	if key != fastcodec.SaslAuthenticate || version != 0 {
		return 0
	}
	body, _ := m.AppendTo(nil, 1)
	_, ms := readStep(key, 1, body)
	return ms
}

// give notes the unwritten lifetime that a function has decided on. Otherwise a client could escape it by its
// choice of version. "Never" doesn't undo another Handler's lifetime, which the function couldn't read.
func (l *login) give(ms int64) {
	if ms > 0 || isPast(ms) || l.lifetime == 0 {
		l.lifetime = ms
	}
}
