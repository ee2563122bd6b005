package fastcodec

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// TestHashesAreStable: users keep the values in files and share them between processes.
func TestHashesAreStable(t *testing.T) {
	for _, c := range []struct {
		key         string
		shard       int // of 16
		fingerprint uint64
	}{
		{"", 4, 0x726fd903315e4e2f},
		{"orders", 0, 0xfcfdebdce2cb3d53},
		{"client-1", 4, 0x36ff95b723d52b2e},
		{"a topic name that is longer than thirty-two bytes", 7, 0xbba525a0e835bfe1},
	} {
		if got := Shard([]byte(c.key), 16); got != c.shard {
			t.Errorf("Shard(%q, 16) = %d, want %d", c.key, got, c.shard)
		}
		if got := Fingerprint([]byte(c.key)); got != c.fingerprint {
			t.Errorf("Fingerprint(%q) = %#x, want %#x", c.key, got, c.fingerprint)
		}
	}
}

func TestShardIsEven(t *testing.T) {
	for _, n := range []int{-1, 0, 1} {
		if got := Shard([]byte("x"), n); got != 0 {
			t.Errorf("of %d shards: %d", n, got)
		}
	}
	for _, n := range []int{2, 3, 7, 64} {
		counts := make([]int, n)
		for i := range 1000 * n {
			counts[Shard(fmt.Appendf(nil, "topic-%d", i), n)]++
		}
		for shard, c := range counts {
			if c < 800 || c > 1200 {
				t.Errorf("shard %d of %d has %d keys of %d", shard, n, c, 1000*n)
			}
		}
	}
}

func TestInterner(t *testing.T) {
	names := NewInterner(100)
	for range 2 {
		for i := range 1000 { // far more names than it keeps: every hit and every eviction
			name := fmt.Sprint("topic-", i)
			if got := names.String([]byte(name)); got != name {
				t.Fatalf("%q comes out as %q", name, got)
			}
		}
	}
	for _, name := range []string{"", "x", strings.Repeat("x", maxInterned), strings.Repeat("x", maxInterned+1), "\x00\xff"} {
		for range 2 {
			if got := names.String([]byte(name)); got != name {
				t.Errorf("%q comes out as %q", name, got)
			}
		}
	}
	var zero Interner
	for range 2 {
		if got := zero.String([]byte("topic")); got != "topic" {
			t.Errorf("the zero value returns %q", got)
		}
	}
	name := []byte("topic")
	names.String(name)
	if n := testenv.Allocations(100, func() { sinkInt = len(names.String(name)) }); n != 0 {
		t.Errorf("%v allocations for a name seen before", n)
	}
	name[0] = 'T'
	if got := names.String([]byte("topic")); got != "topic" {
		t.Errorf("the string follows the caller's bytes: %q", got)
	}
}

func TestInternerKeepsItsSize(t *testing.T) {
	for _, size := range []int{1, 16, 20, 100, 1000, 1024, 5000} {
		for _, strays := range []int{0, size / 2, size, 7 * size} { // earlier names that never come again
			names := NewInterner(size)
			for i := range strays {
				names.String(fmt.Append(nil, "stray-", i))
			}
			var known [][]byte
			for i := range size {
				known = append(known, fmt.Append(nil, "group-", i))
			}
			n := testenv.Allocations(1, func() {
				for _, name := range known {
					sinkInt = len(names.String(name))
				}
			})
			if n != 0 {
				t.Errorf("size %d, after %d other names: %d known names allocate", size, strays, n)
			}
		}
	}
}

func TestInternerMemoryIsBounded(t *testing.T) {
	var names Interner
	before := testenv.LiveHeap()
	for i := range 100_000 {
		names.String(fmt.Appendf(nil, "%0255d", i))
		names.String(fmt.Appendf(nil, "%01000d", i))
	}
	if held := testenv.LiveHeap() - before; held > 1<<20 {
		t.Errorf("%d bytes are held", held)
	}
	runtime.KeepAlive(&names)
}
