package records

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

func TestOnlyRandomValuesLookRandom(t *testing.T) {
	var b Builder
	defer b.Release()
	for _, size := range batchSizes[:3] {
		for valueSize := 100; valueSize < 1100; valueSize += 19 { // the period must not matter
			plain := func(fill filler) []byte {
				alone := func(r *rand.Rand, _ filler, _ position) []byte { return fill(r, valueSize) }
				return buildValues(t, &b, None, mixedValues(fill, alone, size+valueSize)).data[BatchHeaderSize:]
			}
			if !looksRandom(plain(fillRandom)) {
				t.Errorf("%d bytes of random values of %d don't look random", size, valueSize)
			}
			for name, fill := range fillers {
				if size > 1<<10 && looksRandom(plain(fill)) {
					t.Errorf("%d bytes of %s in values of %d look random", size, name, valueSize)
				}
			}
			b.Release()
		}
	}
}

// The sizes to meet are those of the libraries when they try Huffman coding on everything.
func TestShortcutForRandomDataKeepsTheSize(t *testing.T) {
	r := rand.New(rand.NewPCG(18, 19))
	inputs := map[string][]byte{}
	for _, n := range []int{600, 3000, 20_000} {
		inputs[fmt.Sprintf("8 copies of %d random bytes", n)] = bytes.Repeat(fillRandom(r, n), 8)
	}
	for name, fill := range map[string]filler{"JSON": fillJSON, "hex": fillHex, "float32": fillFloat32} {
		for _, period := range []int{2, 5, 20, 40} {
			var plain []byte
			for len(plain) < 100<<10 {
				plain = slices.Concat(plain, fill(r, 500), fillRandom(r, 500*(period-1)))
			}
			inputs[fmt.Sprintf("one value in %d is %s", period, name)] = plain
		}
	}
	e, err := zstd.NewWriter(nil, zstd.WithAllLitEntropyCompression(true))
	if err != nil {
		t.Fatal(err)
	}
	shortcuts := 0
	for name, plain := range inputs {
		if looksRandom(plain) {
			shortcuts++
		}
		matched, err1 := appendGzipAt(nil, plain, gzip.DefaultCompression)
		coded, err2 := appendGzipAt(nil, plain, gzip.HuffmanOnly)
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		for codec, want := range map[Codec]int{Gzip: min(len(matched), len(coded)), Zstd: len(e.EncodeAll(plain, nil))} {
			if got := wantRoundTrip(t, plain, codec, 0); got > want*103/100 {
				t.Errorf("%s, %v: got %d bytes, want about %d", name, codec, got, want)
			}
		}
	}
	if shortcuts < 5 {
		t.Errorf("only %d inputs look random", shortcuts)
	}
}
