// The records that the part records builds.

package main

import (
	"bytes"
	"encoding/base32"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"math/rand/v2"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// A builtBatch has the records of a batch, which is built in every codec.
type builtBatch struct {
	payload string
	records []records.RecordData
}

// lz4Block is the size of a block before compression.
const lz4Block = 64 << 10

// builtBatches returns batches that take the different paths of the compressors: matches in JSON,
// stored blocks in random bytes, and entropy coding alone in base64, base32, hex and floats.
func builtBatches() (all []builtBatch) {
	v := builtValues{rand.New(rand.NewPCG(1, 2))}
	for i := range 11 {
		batch := builtBatch{payload: "letters"}
		for range min(1<<i, 1000) {
			batch.records = append(batch.records, v.withHeaders())
		}
		all = append(all, batch)
	}
	payloads := []struct {
		name  string
		value func(filled int) []byte // filled is the size of the batch's values so far
	}{
		{"JSON", func(int) []byte { return v.json() }},
		{"random bytes", func(int) []byte { return v.random(200, 600) }},
		{"base64", func(int) []byte { return v.base64() }},
		{"base32", func(int) []byte { return base32.StdEncoding.AppendEncode(nil, v.random(200, 600)) }},
		{"hex", func(int) []byte { return hex.AppendEncode(nil, v.random(200, 400)) }},
		{"floats", func(int) []byte { return v.floats() }},
		{"JSON with base64", func(int) []byte { return fmt.Appendf(nil, `{"event":%s,"sealed":%q}`, v.json(), v.base64()) }},
		{"one byte repeated", func(int) []byte { return bytes.Repeat([]byte{'x'}, 1+v.IntN(5000)) }},
		// The first part is one value, so that no fields of records repeat in its blocks.
		{"blocks of random bytes, JSON and base64", func(filled int) []byte {
			switch {
			case filled == 0:
				return v.random(2*lz4Block, 2*lz4Block)
			case filled < 4*lz4Block:
				return v.json()
			}
			return v.base64()
		}},
	}
	for _, p := range payloads {
		for _, size := range []int{1 << 10, 16 << 10, 6 * lz4Block} {
			batch := builtBatch{payload: p.name}
			for filled := 0; filled < size; {
				value := p.value(filled)
				batch.records = append(batch.records, records.RecordData{Value: value})
				filled += len(value)
			}
			all = append(all, batch)
		}
	}
	// A record adds 11 bytes to its value, so these end before, at and after the end of a block.
	var text []byte
	for len(text) < lz4Block+2 {
		text = append(text, v.json()...)
	}
	for _, size := range []int{lz4Block - 12, lz4Block - 11, lz4Block - 10, lz4Block + 2} {
		all = append(all, builtBatch{"JSON of one block", []records.RecordData{{Value: text[:size]}}})
	}
	return all
}

// builtValues makes values.
type builtValues struct{ *rand.Rand }

func (v builtValues) random(least, most int) []byte {
	b := make([]byte, least+v.IntN(most-least+1))
	for i := range b {
		b[i] = byte(v.Uint32())
	}
	return b
}

func (v builtValues) letters(least, most int) []byte {
	b := v.random(least, most)
	for i := range b {
		b[i] = 'a' + b[i]%26
	}
	return b
}

// withHeaders returns a record with 0 to 4 headers, and a key half of the time.
func (v builtValues) withHeaders() records.RecordData {
	d := records.RecordData{Value: v.letters(20, 32<<v.IntN(7))}
	if v.IntN(2) == 0 {
		d.Key = v.letters(1, 40)
	}
	for range v.IntN(5) {
		d.Headers = append(d.Headers, records.Header{Key: v.letters(1, 20), Value: v.letters(1, 70)})
	}
	return d
}

func (v builtValues) json() []byte {
	b := fmt.Appendf(nil, `{"order":%d,"customer":%q,"items":[`, v.IntN(1e7), v.letters(4, 12))
	for range 1 + v.IntN(8) {
		b = fmt.Appendf(b, `{"sku":"SKU-%04d","quantity":%d,"price":%d.%02d},`, v.IntN(1e4), 1+v.IntN(5), v.IntN(300), v.IntN(100))
	}
	return append(b[:len(b)-1], "]}"...)
}

func (v builtValues) base64() []byte { return base64.StdEncoding.AppendEncode(nil, v.random(300, 900)) }

func (v builtValues) floats() (b []byte) {
	for range 64 + v.IntN(129) {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(v.NormFloat64())))
	}
	return b
}
