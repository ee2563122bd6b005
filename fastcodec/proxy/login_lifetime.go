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

// give notes the lifetime in a Handler's response. Otherwise a client could escape it by its
// choice of version. At version 0, "never" undoes no earlier lifetime, which the function couldn't read.
func (l *login) give(key fastcodec.APIKey, version int16, m fastcodec.Appender) {
	if key == fastcodec.SaslAuthenticate && version == 0 {
		body, _ := m.AppendTo(nil, 1)
		if _, ms := readStep(key, 1, body); ms > 0 || isPast(ms) || l.lifetime == 0 {
			l.lifetime = ms
		}
	}
}
