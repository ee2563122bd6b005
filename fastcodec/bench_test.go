package fastcodec_test

import (
	"math/rand/v2"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// total keeps results alive.
var total uint64

// lengths has 1,024 numbers for each length of a uvarint, and of all lengths mixed.
var lengths = func() (all []numbers) {
	r := rand.New(rand.NewPCG(1, 2))
	mixed := numbers{name: "mixed"}
	for _, n := range []struct {
		name string
		bits int
	}{{"1 byte", 7}, {"2 bytes", 14}, {"3 bytes", 21}, {"5 bytes", 31}} {
		l := numbers{name: n.name}
		for range 1024 {
			v := 1<<(n.bits-1) + r.Uint32N(1<<(n.bits-1)) - 1
			l.values = append(l.values, v)
			if len(mixed.values) < 1024 && r.IntN(4) == 0 {
				mixed.values = append(mixed.values, v)
			}
		}
		all = append(all, l)
	}
	r.Shuffle(len(mixed.values), func(i, j int) { mixed.values[i], mixed.values[j] = mixed.values[j], mixed.values[i] })
	return append(all, mixed)
}()

type numbers struct {
	name   string
	values []uint32
}

// eachLength runs a benchmark over the numbers of each length and their encoding.
func eachLength(b *testing.B, encode func(dst []byte, v uint32) []byte, run func(values []uint32, encoded []byte)) {
	for _, l := range lengths {
		var encoded []byte
		for _, v := range l.values {
			encoded = encode(encoded, v)
		}
		b.Run(l.name, func(b *testing.B) {
			b.SetBytes(int64(len(encoded)))
			b.ReportAllocs()
			for b.Loop() {
				run(l.values, encoded)
			}
		})
	}
}

func BenchmarkUvarintAppend(b *testing.B) {
	var dst []byte
	eachLength(b, fastcodec.AppendUvarint, func(values []uint32, _ []byte) {
		dst = dst[:0]
		for _, v := range values {
			dst = fastcodec.AppendUvarint(dst, v)
		}
	})
}

func BenchmarkUvarintConsume(b *testing.B) {
	eachLength(b, fastcodec.AppendUvarint, func(_ []uint32, encoded []byte) {
		for at := 0; at < len(encoded); {
			v, n := fastcodec.ConsumeUvarint(encoded[at:])
			total += uint64(v)
			at += n
		}
	})
}

func BenchmarkUvarintSize(b *testing.B) {
	eachLength(b, fastcodec.AppendUvarint, func(values []uint32, _ []byte) {
		for _, v := range values {
			total += uint64(fastcodec.SizeUvarint(v))
		}
	})
}

func appendLength(dst []byte, v uint32) []byte { return fastcodec.AppendCompactLength(dst, int(v)) }

func BenchmarkCompactLengthAppend(b *testing.B) {
	var dst []byte
	eachLength(b, appendLength, func(values []uint32, _ []byte) {
		dst = dst[:0]
		for _, v := range values {
			dst = fastcodec.AppendCompactLength(dst, int(v))
		}
	})
}

func BenchmarkCompactLengthConsume(b *testing.B) {
	eachLength(b, appendLength, func(_ []uint32, encoded []byte) {
		for at := 0; at < len(encoded); {
			v, n := fastcodec.ConsumeCompactLength(encoded[at:])
			total += uint64(v)
			at += n
		}
	})
}
