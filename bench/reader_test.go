package main

import (
	"encoding/binary"
	"io"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// repeater is an endless stream of one frame. It makes no system calls, which would hide the
// difference between its readers.
type repeater struct {
	frame []byte
	at    int
}

func (r *repeater) Read(p []byte) (int, error) {
	n := copy(p, r.frame[r.at:])
	r.at = (r.at + n) % len(r.frame)
	return n, nil
}

// BenchmarkReader reads frames from a stream: into pooled buffers, and into a single one.
func BenchmarkReader(b *testing.B) {
	for _, in := range []input{{name: "16KB", bytes: 16e3}, {name: "100KB", bytes: 100e3}, {name: "1MB", bytes: 1e6}, {name: "10MB", bytes: 10e6}} {
		buf := make([]byte, in.bytes)
		for i := range buf {
			buf[i] = byte(i % 251)
		}
		frame := fastcodec.AppendBytes(nil, buf)
		ours, theirs := fastcodec.NewReader(&repeater{frame: frame}, fastcodec.Limits{}), &repeater{frame: frame}
		f, err := ours.Next()
		must(err)
		compare(b, in, []side{{kafkawire, func() {
			f.Release()
			f, err = ours.Next()
			must(err)
			written = f.Payload()
		}}, {"io.ReadFull", func() {
			_, err := io.ReadFull(theirs, buf[:fastcodec.SizePrefix])
			must(err)
			written = buf[:binary.BigEndian.Uint32(buf)]
			_, err = io.ReadFull(theirs, written)
			must(err)
		}}})
	}
}
