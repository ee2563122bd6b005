package fastcodec

import (
	"bytes"
	"io"
	"sync"
	"testing"
)

func TestFrameStartsInASpareBufferOnlyOfASizeThatTheStreamDelivered(t *testing.T) {
	const delivered, claimed = 1 << 16, 1 << 18
	whole := AppendBytes(nil, make([]byte, delivered))
	cut := append(AppendInt32Length(nil, claimed), make([]byte, 5000)...)
	for _, c := range []struct {
		name         string
		spare, reset bool
		want         int
	}{
		{"spare buffers", true, false, delivered},
		{"no spare buffers", false, false, 8192},
		{"another stream", true, true, 8192},
	} {
		r := NewReader(io.MultiReader(bytes.NewReader(whole), bytes.NewReader(cut)), Limits{})
		if _, err := r.Next(); err != nil {
			t.Fatal(err)
		}
		if c.reset {
			r.Reset(bytes.NewReader(cut))
		}
		for _, size := range []int{delivered, claimed} {
			// A sync.Pool may drop or hide what is put, so a new one stands in for each.
			pool := &bufferPools[sizeClass(size)-minClass]
			*pool = sync.Pool{}
			if c.spare {
				pool.New = func() any { return &buffer{b: make([]byte, 0, size)} }
			}
			t.Cleanup(func() { pool.New = nil })
		}
		if _, err := r.Next(); err != io.ErrUnexpectedEOF || cap(r.buf.b) != c.want {
			t.Errorf("%s: %v with a buffer of %d bytes, want %d", c.name, err, cap(r.buf.b), c.want)
		}
	}
}
