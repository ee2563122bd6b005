package proxy

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestEndOfAFrameNeverWaitsForMore(t *testing.T) {
	large, small := request(fastcodec.Heartbeat, 0, 1, "me", make([]byte, 200)...), request(fastcodec.Heartbeat, 0, 2, "me")
	all := join(large, small, large)
	ends := []int{len(large), len(large) + len(small), len(all)}
	p := newProxy(t, Options{Handler: handle(fastcodec.Produce, func(*Request) {})})
	for piece := 1; piece <= len(all); piece++ {
		s := newWire(p, nil).s
		for sent, arrived := 0, 0; sent < len(all); {
			arrived = min(arrived+piece, len(all))
			st, want := s.fromClient(all[sent:arrived]), true
			for _, end := range ends {
				want = want && (end <= sent || end > sent+st.taken)
			}
			if got := s.requests.completesNothing(st); st.err != nil || st.taken > 0 && got != want {
				t.Fatalf("%d bytes from %d: %v, %v; want %v", st.taken, sent, got, st.err, want)
			}
			sent += st.taken
		}
	}
}
