//go:build linux || darwin

package vector

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"os"
	"runtime"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

const maxLength = 20_000

// fenced returns at least n random bytes between two pages that can't be read or written.
func fenced(t *testing.T, n int) []byte {
	page := os.Getpagesize()
	n = (n + page - 1) / page * page
	all, err := unix.Mmap(-1, 0, n+2*page, unix.PROT_NONE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Munmap(all) })
	data := all[page : page+n : page+n]
	if err := unix.Mprotect(data, unix.PROT_READ|unix.PROT_WRITE); err != nil {
		t.Fatal(err)
	}
	rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

func needAVX512(t *testing.T) {
	if !fastChecksum {
		t.Skip("this processor or build has no AVX-512; the stage avx512 of .ci/run emulates it")
	}
}

func TestCRCOfEveryLengthAndAlignmentBetweenFences(t *testing.T) {
	needAVX512(t)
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

// With one processor, another goroutine runs during a checksum only if that is preempted.
func TestLongCRCIsPreempted(t *testing.T) {
	needAVX512(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	data := make([]byte, 64<<20)
	var done atomic.Bool
	defer done.Store(true)
	go func() {
		for !done.Load() {
			UpdateCRC(0, data)
		}
	}()
	stacks := make([]byte, 1<<20)
	for range 100 {
		runtime.Gosched()
		if bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("vector.foldChunk")) {
			return
		}
	}
	t.Error("the goroutine never stopped between two chunks")
}

type testHeader struct{ Key, Value []byte }

type testRecord struct {
	attributes     int8
	offsetDelta    int32
	timestampDelta int64
	key, value     []byte
	headers        []testHeader
}

// body appends the record without its length, by way of encoding/binary.
func (r *testRecord) body(b []byte) []byte {
	field := func(p []byte, null bool) {
		if null {
			b = binary.AppendVarint(b, -1)
		} else {
			b = append(binary.AppendVarint(b, int64(len(p))), p...)
		}
	}
	b = binary.AppendVarint(append(b, byte(r.attributes)), r.timestampDelta)
	b = binary.AppendVarint(b, int64(r.offsetDelta))
	field(r.key, r.key == nil)
	field(r.value, r.value == nil)
	b = binary.AppendVarint(b, int64(len(r.headers)))
	for _, h := range r.headers {
		field(h.Key, false)
		field(h.Value, h.Value == nil)
	}
	return b
}

// recordChecker returns a function that writes a record between fences, with the least room that
// PutRecord accepts: at the second fence, or with an alignment after the first.
func recordChecker(t *testing.T) func(r *testRecord, align int) {
	if !fastRecords {
		t.Skip("this processor or build writes records in Go")
	}
	out := fenced(t, maxLength+1000)
	var body, length []byte
	return func(r *testRecord, align int) {
		put := func(dst []byte) int {
			return PutRecord(dst, r.attributes, r.offsetDelta, r.timestampDelta, r.key, r.value, r.headers)
		}
		body = r.body(body[:0])
		if len(body) >= 8192 || len(r.headers) >= 64 {
			if put(out) != 0 {
				t.Fatalf("took a record of %d bytes and %d headers", len(body), len(r.headers))
			}
			return
		}
		length = binary.AppendVarint(length[:0], int64(len(body)))
		room := len(body) + 2 + 64
		for _, dst := range [][]byte{out[align:][:room], out[len(out)-room:]} {
			clear(dst)
			if got := dst[:put(dst)]; !bytes.HasPrefix(got, length) || !bytes.Equal(got[len(length):], body) {
				t.Fatalf("got  %x\nwant %x%x", got, length, body)
			}
			if put(dst[1:]) != 0 {
				t.Fatalf("took a record of %d bytes with room for %d", len(body), room-1)
			}
		}
	}
}

func TestRecordsOfEveryLengthAndAlignmentBetweenFences(t *testing.T) {
	check := recordChecker(t)
	in := fenced(t, maxLength+64)
	with := func(field int, p []byte) *testRecord {
		switch field % 4 {
		case 0:
			return &testRecord{key: p}
		case 1:
			return &testRecord{value: p}
		case 2:
			return &testRecord{headers: []testHeader{{Key: p}}}
		}
		return &testRecord{headers: []testHeader{{Value: p}}}
	}
	for n := range maxLength + 1 {
		for field := range 4 {
			check(with(field, in[:n]), 0)
			check(with(field, in[len(in)-n:]), 0)
		}
		for align := range 64 { // these also end within the last 64 bytes before the fence
			check(with(n+align, in[len(in)-n-align:][:n]), align)
		}
	}
}

func TestRecordsWithDeltasOfEverySizeAndAnyNumberOfHeaders(t *testing.T) {
	check := recordChecker(t)
	for shift := range 64 {
		for _, v := range []int64{1<<shift - 1, 1 << shift, -1 << shift, -1<<shift - 1, math.MinInt64} {
			check(&testRecord{attributes: int8(v), timestampDelta: v}, 0)
			check(&testRecord{offsetDelta: int32(v), key: []byte{}}, 0)
		}
	}
	var r testRecord
	for n := range 70 {
		r.headers = append(r.headers, testHeader{bytes.Repeat([]byte{'k'}, n), bytes.Repeat([]byte{'v'}, 70-n)})
		check(&r, n)
	}
}

func TestWithoutRestoresTheInstructions(t *testing.T) {
	before := Instructions()
	Without(func() {
		if got := Instructions(); got != "no vector instructions" {
			t.Errorf("within Without: %q", got)
		}
	})
	if got := Instructions(); got != before {
		t.Errorf("after Without: %q, want %q", got, before)
	}
	t.Log("using", before)
}
