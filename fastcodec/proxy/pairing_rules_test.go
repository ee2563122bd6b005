package proxy

import (
	"errors"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// To compile the plans of all versions takes over 70,000 allocations.
func TestNewCompilesFewPlans(t *testing.T) {
	n := testing.AllocsPerRun(3, func() { newDenyingProxy(t) })
	if n > 10_000 {
		t.Errorf("New makes %.0f allocations", n)
	}
}

func newDenyingProxy(t testing.TB) {
	if _, err := New(Options{Handler: DenyTopics("payroll"), Edits: rewrite.Edits{Topics: rewrite.Prefix("a.")}}); err != nil {
		t.Fatal(err)
	}
}

func BenchmarkNew(b *testing.B) {
	for b.Loop() {
		newDenyingProxy(b)
	}
}

// The quick loop takes the later requests of a connection, and must not pass one whose rule isn't made yet.
func TestHiddenAPIIsRefusedAtItsFirstUse(t *testing.T) {
	p := newProxy(t, Options{Edits: rewrite.Edits{Versions: rewrite.Versions{Hide: []fastcodec.APIKey{fastcodec.LeaveGroup}}}})
	beat := request(fastcodec.Heartbeat, 0, 1, "me", 0)
	for range 2 {
		w := newWire(p, nil)
		w.fromClient(join(beat, beat, request(fastcodec.LeaveGroup, 0, 2, "me", 0)))
		equal(t, "to the broker", w.toBroker, join(beat, beat))
		if frame, ok := errors.AsType[*FrameError](w.err); !ok || frame.Key != fastcodec.LeaveGroup {
			t.Errorf("the connection ends with %v", w.err)
		}
	}
}
