//go:build linux || darwin

package vector

import (
	"bytes"
	"encoding/binary"
	"math"
	"testing"
)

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
	need(t, RecordsAVX2)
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
