package fastcodec

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// filledFrame returns a frame whose payload has size times the byte c.
func filledFrame(size int, c byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(size)), bytes.Repeat([]byte{c}, size)...)
}

func appendCopy(e *Encoder, frame []byte) error {
	return e.Append(func(dst []byte) ([]byte, error) { return append(dst, frame...), nil })
}

func TestAppendKeepsEarlierFrames(t *testing.T) {
	for _, class := range []Class{Control, Bulk, 77} {
		e := Encoder{Class: class}
		var want []byte
		for i, size := range []int{0, 10, 1020, 1021, 3000, 10, 70_000, 10, 5 << 20, 10} {
			frame := filledFrame(size, byte(i))
			for name, c := range map[string]struct {
				f     func([]byte) ([]byte, error)
				added []byte
				err   error
			}{
				"appended":  {func(dst []byte) ([]byte, error) { return append(dst, frame...), nil }, frame, nil},
				"elsewhere": {func([]byte) ([]byte, error) { return frame, nil }, frame, nil},
				"second":    {func(dst []byte) ([]byte, error) { return append(append(dst, 0, 0, 0, 0), frame...)[4:], nil }, frame, nil},
				"nothing":   {func(dst []byte) ([]byte, error) { return dst, nil }, nil, nil},
				"nil":       {func([]byte) ([]byte, error) { return nil, errBody }, nil, errBody},
				"half":      {func(dst []byte) ([]byte, error) { return append(dst, frame[:size/2]...), errBody }, nil, errBody},
			} {
				want = append(want, c.added...)
				err := e.Append(c.f)
				if err != c.err || !bytes.Equal(e.Bytes(), want) {
					t.Fatalf("class %d, size %d, %s: %d bytes, %v; want %d, %v", class, size, name, len(e.Bytes()), err, len(want), c.err)
				}
			}
		}
		e.Release()
	}
}

func TestAppendAllocatesNothing(t *testing.T) {
	if testenv.Race || debugBuild {
		t.Skip("buffers are pooled without the race detector and kafkawiredebug only")
	}
	for _, size := range []int{10, 1000, 2000, 100_000} {
		e, frame := Encoder{Class: Medium}, filledFrame(size, 1)
		write := func() {
			for _, end := range []func(){e.Reset, e.Release} {
				for range 5 {
					if err := appendCopy(&e, frame); err != nil {
						t.Fatal(err)
					}
				}
				end()
			}
		}
		write()
		if n := testenv.Allocations(100, write); n != 0 {
			t.Errorf("%v allocations for 10 frames of %d bytes", n, size)
		}
	}
}

func TestAppendHoldsLittleAfterAnotherEncodersLargeFrame(t *testing.T) {
	var large, small Encoder
	defer large.Release()
	defer small.Release()
	if err := appendCopy(&large, filledFrame(1<<20, 1)); err != nil {
		t.Fatal(err)
	}
	if err := appendCopy(&small, filledFrame(10, 1)); err != nil || cap(small.Bytes()) > 4<<10 {
		t.Errorf("a buffer of %d bytes, %v", cap(small.Bytes()), err)
	}
}

func TestMisuseOfAppendIsFound(t *testing.T) {
	if !debugBuild {
		t.Skip("found with the build tag kafkawiredebug only")
	}
	var e Encoder
	frame := filledFrame(3, 1)
	for name, c := range map[string]struct {
		use    func()
		result []byte
		want   string
	}{
		"Frame":   {func() { e.Frame(nil) }, frame, "has used the Encoder"},
		"Append":  {func() { appendCopy(&e, frame) }, frame, "has used the Encoder"},
		"Reset":   {e.Reset, frame, "has used the Encoder"},
		"Release": {e.Release, frame, "has used the Encoder"},
		"body":    {func() {}, []byte("\x06group\x00"), "whole frames"},
		"cut":     {func() {}, append(frame, frame[:6]...), "whole frames"},
	} {
		if err := e.Frame(nil); err != nil {
			t.Fatal(err)
		}
		text := panics(func() {
			e.Append(func(dst []byte) ([]byte, error) {
				c.use()
				return append(dst, c.result...), nil
			})
		})
		if !strings.Contains(text, c.want) {
			t.Errorf("%s: panic %q, want %q", name, text, c.want)
		}
		e.Release()
	}
	var kept []byte
	err := e.Append(func(dst []byte) ([]byte, error) {
		kept = append(dst, frame...)
		return kept, nil
	})
	if err != nil || !bytes.Equal(e.Bytes(), frame) || !bytes.Equal(kept, bytes.Repeat([]byte{life.Poison}, len(frame))) {
		t.Errorf("the Encoder has %x, and the function has kept %x: %v", e.Bytes(), kept, err)
	}
}
