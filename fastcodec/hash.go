package fastcodec

import (
	"math/bits"

	"github.com/dgryski/go-metro"
)

// MetroHash is fast and stable, but anybody can find keys that collide. What uses it here
// must not become slow or large because of them.

// The seeds keep the uses apart. They are part of what stays stable.
const (
	shardSeed       = 0x6b77_0002
	fingerprintSeed = 0x6b77_0003
)

// Shard returns one of n shards, 0 to n-1, for a key such as a topic or a client id. It is
// the same in every process, on every system and in every release of this module. If n is
// less than 2, it is 0. An attacker can choose keys that all fall into one shard.
func Shard(key []byte, n int) int {
	if n < 2 {
		return 0
	}
	shard, _ := bits.Mul64(metro.Hash64(key, shardSeed), uint64(n))
	return int(shard)
}

// Fingerprint returns a hash of a frame or body, to find equal ones in logs and captures.
// It is as stable as Shard. Different bytes may have the same fingerprint, and an attacker
// can make such bytes.
func Fingerprint(frame []byte) uint64 { return metro.Hash64(frame, fingerprintSeed) }

// maxInterned is the maximum length of a name that an Interner keeps.
const maxInterned = 255

// Interner turns names into strings and remembers them, so that a name seen before costs
// no allocation. It keeps a limited number of names of up to 255 bytes; once it is full, a new
// name may replace all others. The zero value keeps about 1,000. An Interner is for one goroutine;
// for topics, TopicNames serves many.
type Interner struct {
	names map[string]string // Go seeds its hash, so nobody can choose names that collide
	most  int
}

// NewInterner returns an Interner that keeps about size names: a power of two from 16 to
// 2^20. It is full at twice as many.
func NewInterner(size int) *Interner {
	log := min(max(bits.Len(uint(max(size, 1)-1)), 4), 20)
	return &Interner{make(map[string]string), 2 << log} // twice the size, so that strays seldom fill it
}

// String returns name as a string. It allocates if the name is new or too long to keep.
func (t *Interner) String(name []byte) string {
	if len(name) == 0 {
		return ""
	}
	if len(name) > maxInterned {
		return string(name)
	}
	if s, ok := t.names[string(name)]; ok {
		return s
	}
	if t.names == nil {
		*t = *NewInterner(1000)
	}
	if len(t.names) == t.most {
		clear(t.names) // the names that are still in use come back, and then all fit
	}
	s := string(name)
	t.names[s] = s
	return s
}
