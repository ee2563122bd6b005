// The throttle time of any response.

package proxy

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// Throttle asks the client to pause for d, by raising the response's throttle time in
// place. A longer time of the broker stays. It also applies to what the function passes to
// Replace. Throttle does nothing to a response without a throttle time.
//
// The response itself isn't delayed (KIP-219). Not all clients pause, so enforce a quota
// with [Request.Hold].
func (r *Response) Throttle(d time.Duration) {
	r.check()
	d = min(max(d, 0), math.MaxInt32*time.Millisecond)
	r.throttle = max(r.throttle, int32((d+time.Millisecond-1)/time.Millisecond))
	r.raiseThrottle(r.body)
}

// raiseThrottle writes the time that Throttle was given to a body.
func (r *Response) raiseThrottle(body []byte) {
	m, err := layout.For(r.key, true, r.version)
	if r.throttle == 0 || err != nil || !m.Has(layout.EntityThrottleTime) {
		return
	}
	for field, err := range m.Find(body, layout.EntityThrottleTime) {
		if err != nil {
			r.Close(err)
		} else if int32(binary.BigEndian.Uint32(field)) < r.throttle {
			binary.BigEndian.PutUint32(field, uint32(r.throttle))
			r.raised = true
		}
		break // there is one; the rest needn't be read
	}
}
