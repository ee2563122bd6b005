package records

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/internal/unsafeio/pages"
)

// gzipTexts returns inputs of n bytes that compress in different ways.
func gzipTexts(n int) [][]byte {
	r := rand.New(rand.NewPCG(1, uint64(n)))
	random, skewed, words := make([]byte, n), make([]byte, n), []byte{}
	for i := range random {
		random[i] = byte(r.Uint32())
		skewed[i] = byte(r.ExpFloat64() * 6) // gets long codes
	}
	for len(words) < n {
		words = fmt.Appendf(words, "%s=%d;", []string{"alpha", "beta", "order", "customer"}[r.IntN(4)], r.IntN(1000))
	}
	return [][]byte{make([]byte, n), random, skewed, words[:n], bytes.Repeat([]byte("abc"), n/3+1)[:n]}
}

// gzipMembers returns plain as the standard library and this package compress it.
func gzipMembers(t *testing.T, plain []byte) (all [][]byte) {
	for _, level := range []int{gzip.HuffmanOnly, 0, 1, 9} {
		var b bytes.Buffer
		w, _ := gzip.NewWriterLevel(&b, level)
		w.Write(plain[:len(plain)/2])
		w.Flush()
		w.Write(plain[len(plain)/2:])
		w.Close()
		all = append(all, b.Bytes())
	}
	ours, err := appendGzip(nil, plain, 0)
	if err != nil {
		t.Fatal(err)
	}
	return append(all, ours)
}

func TestGunzipReadsMembersUpToExactlyTheLimit(t *testing.T) {
	empty := gzipMembers(t, nil)[0]
	for _, n := range []int{1, 300, 70000} {
		for i, plain := range gzipTexts(n) {
			for j, member := range gzipMembers(t, plain) {
				// The last member says 0 bytes, so the buffer has to grow.
				src, free := pages.Guarded(slices.Concat(member, member, empty))
				var b buffer
				if err := b.gunzip(src, 2*n); err != nil || !bytes.Equal(b.bytes(), slices.Concat(plain, plain)) {
					t.Fatalf("text %d of %d bytes, form %d: %d bytes, %v", i, n, j, len(b.bytes()), err)
				}
				if most := max(2*n, maxIdleBuffer); cap(b.bytes()) > most {
					t.Errorf("text %d of %d bytes, form %d: a buffer of %d", i, n, j, cap(b.bytes()))
				}
				if err := b.gunzip(src, 2*n-1); err != ErrLimit || len(b.bytes()) != 2*n-1 {
					t.Fatalf("text %d of %d bytes, form %d, above the limit: %d bytes, %v", i, n, j, len(b.bytes()), err)
				}
				free()
			}
		}
	}
}

func TestGunzipRefusesCutAndDamagedDataAsTheStandardLibraryDoes(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	var b buffer
	for _, plain := range gzipTexts(300) {
		for _, member := range gzipMembers(t, plain) {
			for cut := range member {
				if err := b.gunzip(member[:cut], 1<<20); err == nil || err == ErrLimit {
					t.Fatalf("%x: %v", member[:cut], err)
				}
			}
			for range 100 {
				src := bytes.Clone(member)
				src[gzipHeaderSize+random.IntN(len(src)-gzipHeaderSize)] ^= 1 << random.IntN(8)
				r, _ := gzip.NewReader(bytes.NewReader(src))
				want, wantErr := io.ReadAll(r)
				if err := b.gunzip(src, 1<<20); (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(b.bytes(), want) {
					t.Fatalf("%x: %v, want %v", src, err, wantErr)
				}
			}
		}
	}
}
