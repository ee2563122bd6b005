//go:build linux || darwin

package vector

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/pierrec/lz4/v4"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// lz4Checker returns a function that compresses a block with the kernel and with the library. Input
// and output touch the fences before them, then those after them, and the output has the least room.
func lz4Checker(t *testing.T) func(block []byte) {
	need(t, LZ4AVX2)
	in, out := fenced(t, maxLZ4Block), fenced(t, LZ4Room(maxLZ4Block))
	want := make([]byte, lz4.CompressBlockBound(maxLZ4Block))
	var table LZ4Table
	var library lz4.CompressorCCompat
	return func(block []byte) {
		t.Helper()
		size, err := library.CompressBlock(block, want)
		if err != nil {
			t.Fatal(err)
		}
		check := func(dst, src []byte) {
			copy(src, block)
			if got := dst[:CompressLZ4(dst, src, &table)]; !bytes.Equal(got, want[:size]) {
				t.Fatalf("%d bytes that begin with %.64x:\ngot  %d bytes: %.64x\nwant %d bytes: %.64x", len(block), block, len(got), got, size, want[:size])
			}
		}
		room := LZ4Room(len(block))
		check(out[:room], in[:len(block)])
		check(out[len(out)-room:], in[len(in)-len(block):])
	}
}

func noise(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{1}).Read(b)
	return b
}

// mixed returns n bytes of literals and repeats. Each call draws its own scale for their lengths.
func mixed(r *rand.Rand, n int) []byte {
	alphabet := 1 + r.IntN(1<<r.IntN(9))
	literals := 1 << r.IntN(12)
	repeats := 1 << r.IntN(11)
	var b []byte
	for len(b) < n {
		for range 1 + r.IntN(literals) {
			b = append(b, byte(r.IntN(alphabet)))
		}
		offset := 1 + r.IntN(min(len(b), 1<<r.IntN(17)))
		for range r.IntN(repeats) {
			b = append(b, b[len(b)-offset])
		}
	}
	return b[:n]
}

func TestLZ4OfEverySizeAroundTheLimitsBetweenFences(t *testing.T) {
	check := lz4Checker(t)
	r := rand.New(rand.NewPCG(1, 2))
	random, zeros := noise(maxLZ4Block), make([]byte, maxLZ4Block)
	for n := range testenv.Scale(300, 1500) {
		for _, size := range []int{n, maxLZ4Block - n} {
			check(random[:size]) // doesn't shrink
			check(zeros[:size])
			check(mixed(r, size))
		}
	}
}

// These inputs have one match, so they take each length across the sizes at which its encoding or
// the kernel's path changes, at each distance from the end.
func TestLZ4OfEveryLengthOfLiteralsAndMatchesBetweenFences(t *testing.T) {
	check := lz4Checker(t)
	random := noise(4000)
	oneMatch := func(literals, length, rest int) {
		b := bytes.Clone(random[:literals])
		for range length {
			b = append(b, b[len(b)-min(literals, 20)])
		}
		check(append(b, random[2000:][:rest]...))
	}
	for rest := range 50 {
		for n := 1; n <= testenv.Scale(300, 600); n++ {
			oneMatch(n, 8, rest)
			oneMatch(9, n, rest)
		}
	}
}

func TestLZ4OfMixedBlocksBetweenFences(t *testing.T) {
	check := lz4Checker(t)
	r := rand.New(rand.NewPCG(3, 4))
	for range testenv.Scale(5000, 100_000) {
		check(mixed(r, r.IntN(1<<r.IntN(17)+1)))
	}
}

// The output grows most if each match is as short as possible and follows many literals.
func TestLZ4OfBlocksThatGrowBetweenFences(t *testing.T) {
	check := lz4Checker(t)
	for _, literals := range []int{14, 15, 16, 33, 60, 269, 270, 271} {
		b := noise(maxLZ4Block)
		for at := literals; at+4 <= len(b); at += literals + 4 {
			copy(b[at:at+4], b[at-literals+1:])
		}
		check(b)
	}
}

func TestLZ4LeavesOtherBlocksToTheCaller(t *testing.T) {
	need(t, LZ4AVX2)
	var table LZ4Table
	src, dst := make([]byte, maxLZ4Block+1), make([]byte, LZ4Room(maxLZ4Block+1))
	if CompressLZ4(dst, src, &table) != 0 {
		t.Error("took a block above 64 KiB")
	}
	if CompressLZ4(dst[:LZ4Room(100)-1], src[:100], &table) != 0 {
		t.Error("took a block without room for the worst case")
	}
}

func TestLZ4IsPreemptedBetweenBlocks(t *testing.T) {
	need(t, LZ4AVX2)
	var table LZ4Table
	src, dst := mixed(rand.New(rand.NewPCG(5, 6)), maxLZ4Block), make([]byte, LZ4Room(maxLZ4Block))
	compress := func() {
		for range 256 {
			CompressLZ4(dst, src, &table)
		}
	}
	if !isPreempted("vector.CompressLZ4", compress) {
		t.Error("the goroutine never stopped within CompressLZ4")
	}
}
