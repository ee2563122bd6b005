package testenv

import (
	"crypto/sha256"
	"math/rand/v2"
	"testing"
)

// FuzzRandom runs a fuzz target whose input is the seed of a generator. The seed is a []byte,
// since Go changes a number only by small steps, and would repeat the same few hundred.
func FuzzRandom(f *testing.F, check func(*testing.T, *rand.Rand)) {
	f.Add([]byte("any 32 bytes, for Go to mutate.."))
	f.Fuzz(func(t *testing.T, seed []byte) {
		check(t, rand.New(rand.NewChaCha8(sha256.Sum256(seed))))
	})
}

// Pick returns one of the values.
func Pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }
