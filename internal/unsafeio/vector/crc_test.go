//go:build linux || darwin

package vector

import (
	"hash/crc32"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// eachChecksum runs a subtest per kernel. The stage avx512 of .ci/run fails if one is skipped, and
// uses an emulator if the processor lacks one.
func eachChecksum(t *testing.T, test func(*testing.T)) {
	for _, kernel := range []Kernels{ChecksumAVX512, ChecksumAVX2} {
		t.Run(kernel.String(), func(t *testing.T) {
			need(t, kernel)
			Only(kernel, func() { test(t) })
		})
	}
}

func TestCRCOfEveryLengthAndAlignmentBetweenFences(t *testing.T) {
	eachChecksum(t, testLengthsAndAlignments)
}

func testLengthsAndAlignments(t *testing.T) {
	data := fenced(t, 3*chunkSize+4*blockSize)
	check := func(at, n int, crc, want uint32) {
		if got := UpdateCRC(crc, data[at:at+n]); got != want {
			t.Fatalf("%d bytes at %d after %#x: got %#x, want %#x", n, at, crc, got, want)
		}
	}
	for at := range blockSize {
		crc := uint32(at) * 0x9e3779b9
		longest := maxLength
		if at%32 != 21 { // a batch's checksum begins at byte 21
			longest = testenv.Scale(1000, maxLength)
		}
		for n, want := 0, crc; n <= longest; n++ {
			check(at, n, crc, want)
			want = crc32.Update(want, castagnoli, data[at+n:][:1])
		}
	}
	atFences := func(n int) {
		check(0, n, 0, crc32.Checksum(data[:n], castagnoli))
		check(len(data)-n, n, 0, crc32.Checksum(data[len(data)-n:], castagnoli))
	}
	for n := range maxLength + 1 {
		atFences(n)
	}
	for end := chunkSize; end <= 3*chunkSize; end += chunkSize {
		for n := end - blockSize; n <= end+3*blockSize; n++ {
			atFences(n)
		}
	}
}

func TestLongCRCIsPreempted(t *testing.T) {
	if !testenv.Long() { // the stage avx512 fails if a test skips
		testenv.NeedKnownGo(t, "when the scheduler switches goroutines")
	}
	data := make([]byte, 64<<20)
	eachChecksum(t, func(t *testing.T) {
		if !isPreempted("vector.updateChunks", func() { UpdateCRC(0, data) }) {
			t.Error("the goroutine never stopped between two chunks")
		}
	})
}
