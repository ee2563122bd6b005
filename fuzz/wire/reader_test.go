package wire

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// connection delivers a stream in pieces. Each byte of script limits one Read to that byte's
// square. 255 sets no limit, and 0 makes the Read miss its deadline.
type connection struct {
	stream, script   []byte
	delivered, reads int
	room             int // of the last Read
}

func (c *connection) Read(p []byte) (int, error) {
	c.room = len(p)
	if c.reads < len(c.script) {
		if step := int(c.script[c.reads]); step < 255 {
			p = p[:min(len(p), step*step)]
		}
	}
	c.reads++
	if len(p) == 0 {
		return 0, os.ErrDeadlineExceeded
	}
	n := copy(p, c.stream[c.delivered:])
	c.delivered += n
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

// FuzzFrameReader reads frames whose sizes are the squares of sizes, plus extra, from a stream that
// lacks its last cut bytes. They must come out whole, with their prefix, however they arrive. Ready
// must be true exactly if the next frame has been delivered, and a read between frames takes at most 4 KiB.
func FuzzFrameReader(f *testing.F) {
	f.Add([]byte{0, 1, 10}, []byte{}, uint8(0), uint8(0))
	f.Add([]byte{84, 84, 84, 84, 84, 84, 84, 84, 84, 84, 84, 84, 84, 84, 84, 84, 84, 84, 84, 84}, []byte{}, uint8(3), uint8(1))
	f.Add([]byte{181, 181, 255, 2, 64, 63}, []byte{255, 255, 0, 30, 0, 1, 200}, uint8(7), uint8(0))
	pattern := make([]byte, 70_000)
	for i := range pattern {
		pattern[i] = byte(i % 251)
	}
	var stream []byte
	f.Fuzz(func(t *testing.T, sizes, script []byte, extra, cut uint8) {
		stream = stream[:0]
		var ends []int
		for i, s := range sizes[:min(len(sizes), 20)] {
			size := int(s)*int(s) + int(extra)
			stream = append(binary.BigEndian.AppendUint32(stream, uint32(size)), pattern[i:i+size]...)
			ends = append(ends, len(stream))
		}
		conn := &connection{stream: stream[:max(len(stream)-int(cut), 0)], script: script}
		frames, start := fastcodec.NewReader(conn, fastcodec.Limits{}), 0
		for {
			ready, reads := frames.Ready(), conn.reads
			if want := len(ends) > 0 && conn.delivered >= ends[0]; ready != want {
				t.Fatalf("Ready is %v at byte %d, with %d delivered", ready, start, conn.delivered)
			}
			frame, err := frames.Next()
			if ready && (err != nil || conn.reads != reads) {
				t.Fatalf("Next reads or fails after Ready, at byte %d: %v", start, err)
			}
			if err == nil {
				if !bytes.Equal(frame.Payload(), stream[start+fastcodec.SizePrefix:ends[0]]) {
					t.Fatalf("the frame at byte %d differs", start)
				}
				if b := frame.Bytes(); !bytes.Equal(b, stream[start:ends[0]]) || cap(b) != len(b) {
					t.Fatalf("Bytes of the frame at byte %d differs, or has spare capacity", start)
				}
				frame.Release()
				start, ends = ends[0], ends[1:]
				continue
			}
			if conn.delivered < start+fastcodec.SizePrefix && conn.room > 4096 {
				t.Fatalf("a read of %d bytes between frames, at byte %d", conn.room, start)
			}
			if err == os.ErrDeadlineExceeded {
				continue
			}
			want := io.ErrUnexpectedEOF
			if start == len(conn.stream) {
				want = io.EOF
			}
			if err != want || len(ends) > 0 && ends[0] <= len(conn.stream) {
				t.Fatalf("at byte %d of %d: %v, want %v after the last whole frame", start, len(conn.stream), err, want)
			}
			return
		}
	})
}
