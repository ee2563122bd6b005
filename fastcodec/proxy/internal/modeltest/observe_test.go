// What Options.Observe must get.

package modeltest

import (
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// An observation is what tells requests apart in an Exchange. Some requests have the same one.
type observation struct {
	client  string
	key     fastcodec.APIKey
	version int16
	size    int
}

// An audit has all Exchanges that are requests.
type audit struct {
	mu  sync.Mutex
	all map[observation][]proxy.Exchange
}

func (a *audit) observe(x proxy.Exchange) {
	if x.Request == 0 {
		return // a connection has failed
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.all == nil {
		a.all = make(map[observation][]proxy.Exchange)
	}
	o := observation{x.ClientID, x.Key, x.Version, x.Request}
	a.all[o] = append(a.all[o], x)
}

// checkAudit checks that each request was observed at most once, and once if the broker got it or
// the client a response. In the second case, the Exchange has no error.
func (w *world) checkAudit() {
	type count struct{ sent, served, responses int }
	want := make(map[observation]count)
	for _, q := range w.requests {
		o := observation{q.client.id(), q.key, q.version, q.size}
		n := want[o]
		n.sent++
		if q.arrived.Load() || q.gotResponse {
			n.served++
		}
		if q.gotResponse {
			n.responses++
		}
		want[o] = n
	}
	w.audit.mu.Lock()
	defer w.audit.mu.Unlock()
	for o, n := range want {
		got, responses := w.audit.all[o], 0
		for _, x := range got {
			if x.Err == nil && x.Response > 0 {
				responses++
			}
		}
		if len(got) < n.served || len(got) > n.sent || responses < n.responses {
			w.t.Errorf("%+v was observed %d times, %d with a response; the counts of the model are %+v", o, len(got), responses, n)
		}
	}
	for o := range w.audit.all {
		if _, sent := want[o]; !sent {
			w.t.Errorf("%+v was observed, but no client sent it", o)
		}
	}
	w.checkCodes()
}

// checkCodes checks that each response has an Exchange with its first code. Only for a large one may that be unknown.
func (w *world) checkCodes() {
	for _, q := range w.requests {
		o := observation{q.client.id(), q.key, q.version, q.size}
		fits := func(x proxy.Exchange) bool {
			if x.CodeUnknown {
				return x.Response > 16<<10
			}
			return x.ErrorCode == q.firstCode
		}
		if q.gotResponse && !slices.ContainsFunc(w.audit.all[o], fits) {
			w.t.Errorf("%v got the code %d, but was observed as one of %+v", q, q.firstCode, w.audit.all[o])
		}
	}
}
