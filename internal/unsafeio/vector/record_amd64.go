//go:build gc && !kafkawiresafe && !noasm && !purego && !race && !asan && !msan

package vector

import "unsafe"

type header struct{ Key, Value []byte }

// PutRecord writes a record of magic 2 with its length, and returns its size. It may change the
// 64 bytes of dst after the record.
//
// It returns 0 and leaves the record to the caller if dst lacks room for these, if the record has
// 8 KiB or 64 headers or more, or if RecordsAVX2 isn't enabled.
func PutRecord[H ~struct{ Key, Value []byte }](dst []byte, attributes int8, offsetDelta int32, timestampDelta int64, key, value []byte, headers []H) int {
	if !RecordsAVX2.Enabled() {
		return 0
	}
	return putRecord(dst, attributes, offsetDelta, timestampDelta, key, value, *(*[]header)(unsafe.Pointer(&headers)))
}

//go:noescape
func putRecord(dst []byte, attributes int8, offsetDelta int32, timestampDelta int64, key, value []byte, headers []header) int
