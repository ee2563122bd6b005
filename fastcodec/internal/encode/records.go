package encode

import (
	"encoding/binary"
	"errors"
	"hash/maphash"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
)

// After BorrowRecords with several batches, a records field holds a placeholder. Its address ties
// it to the batches, so that an assignment to the field replaces them. Its content is recognized
// anywhere, so that a placeholder that was moved or extended is an error, and is never sent.
const placeholderSize, placeholderCount = 64, 4093

var (
	// Random, so that no peer's records begin with it. As a batch, it has a negative length.
	placeholderWord = maphash.String(seed, "placeholder") | 0x80
	placeholders    = sync.OnceValue(func() (all []byte) {
		for range placeholderCount + placeholderSize/8 {
			all = binary.LittleEndian.AppendUint64(all, placeholderWord)
		}
		return all
	})
	lastPlaceholder atomic.Uint32

	errPlaceholder = errors.New("placeholder of BorrowRecords was changed, or belongs to another partition")
)

func isPlaceholder(s []byte) bool {
	return len(s) >= 8 && binary.LittleEndian.Uint64(s) == placeholderWord
}

// isStray reports whether a records field of the struct x has a placeholder that isn't that of x.
func isStray(records, x reflect.Value) bool {
	b := x.FieldByName("batches")
	return isPlaceholder(records.Bytes()) &&
		(!b.IsValid() || records.Len() != placeholderSize || records.Pointer() != b.FieldByName("placeholder").Pointer())
}

// Batches are the stored batches of a partition.
type Batches struct {
	placeholder *byte
	all         [][]byte
}

// Borrow sets the batches, and returns the value of the records field.
func (b *Batches) Borrow(all [][]byte) []byte {
	if *b = (Batches{}); len(all) == 0 {
		return []byte{}
	} else if n := len(all[0]); len(all) == 1 && n > 0 {
		return all[0][:n:n]
	}
	s := placeholders()[lastPlaceholder.Add(1)%placeholderCount*8:]
	*b = Batches{&s[0], all}
	return s[:placeholderSize:placeholderSize]
}

// Records is like Bytes for a records field.
func (e *Encoder) Records(dst, s []byte, null bool) []byte {
	if !e.fits(dst, int64(len(s))) || isPlaceholder(s) {
		e.Failed = true
		return dst
	}
	life.CheckRecords(s)
	if n := len(s) + 1; e.Flexible && n >= 1<<7 && n < 1<<14 {
		return append(append(dst, byte(n)|0x80, byte(n>>7)), s...)
	}
	return e.Bytes(dst, s, null)
}

// Batches is like Records, but joins the batches if s is their placeholder.
func (e *Encoder) Batches(dst, s []byte, batches *Batches, null bool) []byte {
	if len(s) != placeholderSize || &s[0] != batches.placeholder {
		return e.Records(dst, s, null)
	}
	size := int64(0)
	for _, b := range batches.all {
		size += int64(len(b))
	}
	if !e.fits(dst, size) {
		return dst
	}
	dst = e.Count(dst, int(size))
	for _, b := range batches.all {
		life.CheckRecords(b)
		dst = append(dst, b...)
	}
	return dst
}
