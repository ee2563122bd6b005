package encode

import (
	"reflect"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
)

// InBatches is the value of a records field after BorrowRecords. It is recognized by its
// address, so that any assignment to the field replaces the batches.
var InBatches = make([]byte, 1)[:0:0]

// Records is like Bytes for a records field.
func (e *Encoder) Records(dst, s []byte, null bool) []byte {
	life.CheckRecords(s)
	if n := len(s) + 1; e.Flexible && n >= 1<<7 && n < 1<<14 && e.fits(dst, int64(len(s))) {
		return append(append(dst, byte(n)|0x80, byte(n>>7)), s...)
	}
	return e.Bytes(dst, s, null)
}

// Batches is like Records, but joins the batches if s is InBatches.
func (e *Encoder) Batches(dst, s []byte, batches [][]byte, null bool) []byte {
	if len(batches) == 0 || reflect.ValueOf(s).UnsafePointer() != reflect.ValueOf(InBatches).UnsafePointer() {
		return e.Records(dst, s, null)
	}
	size := int64(0)
	for _, b := range batches {
		size += int64(len(b))
	}
	if !e.fits(dst, size) {
		return dst
	}
	dst = e.Count(dst, int(size))
	for _, b := range batches {
		life.CheckRecords(b)
		dst = append(dst, b...)
	}
	return dst
}
