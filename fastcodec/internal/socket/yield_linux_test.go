package socket

import (
	"testing"

	"github.com/kafkawire/kafkawire/internal/unsafeio/sockets"
)

func TestYieldsAreDeferredOnlyUntilAFrameIsWritten(t *testing.T) {
	var deferring sockets.Calls
	deferring.DeferYields(true)
	near, far := tcpPair(t)
	r, _ := newReader(t, near)
	r.Calls.Raw = false // so that no streak is counted
	for _, frame := range []struct {
		size   int
		defers bool
	}{{100, false}, {1 << 20, true}, {100, false}, {2 << 20, true}, {3 << 20, false}, {1 << 20, true}} {
		check := func(when string, want bool) {
			if got := r.Calls == deferring; got != want {
				t.Errorf("%d bytes, %s: deferring is %t, want %t", frame.size, when, got, want)
			}
		}
		go far.Write(make([]byte, frame.size))
		if err := r.Fill(frame.size); err != nil {
			t.Fatal(err)
		}
		r.Settle(nil)
		check("while the input is held", frame.defers)
		r.Take(frame.size)
		r.Settle([]byte("an edited copy"))
		check("before the write", frame.defers)
		r.Settle(nil)
		check("after the write", false)
	}
}
