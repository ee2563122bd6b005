// Package wire has fuzz targets for numbers, lengths, tagged fields, headers and frames. It
// imports few messages, because every execution of a fuzz target costs time for all code in the
// binary.
package wire

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func unhex(s string) []byte {
	b, err := hex.DecodeString(s)
	if err != nil {
		panic(err)
	}
	return b
}

// FuzzUvarint compares ConsumeUvarint with a simple loop, and checks that AppendUvarint writes
// the value in its shortest form.
func FuzzUvarint(f *testing.F) {
	for _, seed := range []string{"00", "7f", "8001", "8100", "ffffffff0f", "ffffffff1f", "ffffffffff01", "80808080"} {
		f.Add(unhex(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		v, n := fastcodec.ConsumeUvarint(b)
		want, size := uint64(0), 0
		for i := 0; i < 5 && i < len(b); i++ {
			want |= uint64(b[i]&0x7f) << (7 * i)
			if b[i] < 0x80 {
				size = i + 1
				break
			}
		}
		if size == 5 && b[4] > 0x0f {
			size = 0
		}
		if (n > 0) != (size > 0) || n > 0 && (n != size || uint64(v) != want) {
			t.Fatalf("%x: %d in %d bytes, want %d in %d", b, v, n, want, size)
		}
		if n <= 0 {
			return
		}
		short := fastcodec.AppendUvarint(nil, v)
		again, m := fastcodec.ConsumeUvarint(short)
		if again != v || m != len(short) || m != fastcodec.SizeUvarint(v) || m > n {
			t.Fatalf("%d written as %x reads as %d", v, short, again)
		}
	})
}

// FuzzFrames checks that Split returns the complete frames of a buffer, wherever the buffer is
// cut. It cuts each frame on its own, since Split reads only the first.
func FuzzFrames(f *testing.F) {
	f.Add(unhex("00000000" + "0000000161" + "000000026263"))
	f.Add(unhex("16030100ff"))
	f.Add(unhex("ffffffff"))
	f.Fuzz(func(t *testing.T, b []byte) {
		for rest := b; ; {
			payload, after, need, err := fastcodec.Split(rest)
			if refused := len(rest) >= 4 && binary.BigEndian.Uint32(rest) > 100<<20; refused != (err != nil) {
				t.Fatalf("%x: error %v", rest, err)
			}
			if err != nil || need > 0 {
				break
			}
			end := len(rest) - len(after)
			if size := binary.BigEndian.Uint32(rest); int(size) != len(payload) || end != 4+len(payload) {
				t.Fatalf("%x: a frame of %d bytes that ends at %d, want %d", b, len(payload), end, size)
			}
			for cut := range end {
				if _, after, need, err := fastcodec.Split(rest[:cut:cut]); err != nil || need <= 0 || cut+need > end || len(after) != cut {
					t.Fatalf("%x cut at %d: %d more wanted, %d left, %v", rest, cut, need, len(after), err)
				}
			}
			if again, after, need, err := fastcodec.Split(rest[:end:end]); err != nil || need != 0 || len(after) != 0 || !bytes.Equal(again, payload) {
				t.Fatalf("%x cut at %d: %x, %d left, %d more wanted, %v", rest, end, again, len(after), need, err)
			}
			rest = after
		}
	})
}
