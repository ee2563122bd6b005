package main

import (
	"sync"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// quota limits the bytes per second that each user produces and consumes, on all connections
// together. Responses tell clients how long to pause (KIP-219); those that don't are held.
func quota(rate int) *proxy.Handler {
	m := &meter{rate: rate, paidAt: map[string]time.Time{}}
	var h proxy.Handler
	h.HandleRequest(fastcodec.Produce, func(r *proxy.Request) {
		if r.Value != nil {
			return // it has waited
		}
		if wait := m.charge(r.Session().Principal().Name, len(r.Body())); wait > 0 {
			r.Value = wait
			time.AfterFunc(wait, r.Hold())
		}
	})
	respond := func(r *proxy.Response) {
		user := r.Session().Principal().Name
		if r.Key() != fastcodec.Produce && r.Value == nil {
			if wait := m.charge(user, len(r.Body())); wait > 0 {
				r.Value = wait
				time.AfterFunc(wait, r.Hold())
				return
			}
		}
		r.Throttle(m.charge(user, 0))
	}
	h.HandleResponse(fastcodec.Produce, respond)
	h.HandleResponse(fastcodec.Fetch, respond)
	h.HandleResponse(fastcodec.ShareFetch, respond)
	return &h
}

// burst is how far a user may be ahead of the rate.
const burst = time.Second

// A meter knows for each user when the bytes so far will be paid for.
type meter struct {
	rate   int // bytes per second
	mu     sync.Mutex
	paidAt map[string]time.Time
}

// charge adds bytes to a user's debt, and returns how long they must wait for the earlier ones.
func (m *meter) charge(user string, bytes int) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	debt := max(time.Until(m.paidAt[user]), 0)
	m.paidAt[user] = time.Now().Add(debt + time.Duration(bytes)*time.Second/time.Duration(m.rate))
	return max(debt-burst, 0)
}
