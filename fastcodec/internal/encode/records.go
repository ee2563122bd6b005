package encode

// BorrowRecords is a method of a partition, which doesn't know its message: a link would show in
// reflect.DeepEqual. So it joins batches in a pooled buffer, and the message's next refill returns
// the buffers that it finds in its partitions.

import (
	"errors"
	"math"
	"math/bits"
	"reflect"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/unsafeio"
)

var errRefilled = errors.New("the records of a partition were joined for a struct that has been refilled since; call BorrowRecords again")

// joinBuffers has free buffers, by the logarithm of their size.
var joinBuffers [bits.UintSize]sync.Pool

// joinBuffer holds the batches of one partition. Copies of that partition may outlive its use,
// so they need the lock.
type joinBuffer struct {
	bytes []byte
	mu    sync.Mutex
	owner *Joined // the field that it was taken for; nil while it is free
	uses  int     // how often it was returned
}

// Joined is a partition's claim to a buffer. Both slices are empty, so that reflect.DeepEqual
// finds all claims equal.
type Joined struct {
	buffer []joinBuffer // see Hidden
	uses   []struct{}   // its capacity is the buffer's count at the time of the claim
}

// Join returns the batches as one slice without spare capacity.
func (j *Joined) Join(batches [][]byte) []byte {
	*j = Joined{}
	all, size := []byte{}, 0
	for _, b := range batches {
		life.CheckRecords(b)
		switch n := len(all); {
		case len(b) == 0:
		case size == 0:
			all = b
		case n == size && len(b) <= cap(all)-n && &all[:n+1][n] == &b[0]:
			all = all[:n+len(b)]
		}
		size += len(b)
	}
	if len(all) == size {
		return all[:size:size]
	}
	class := bits.Len(uint(size - 1))
	one, _ := joinBuffers[class].Get().(*[1]joinBuffer)
	if one == nil {
		one = &[1]joinBuffer{{bytes: make([]byte, 1<<class)}}
	}
	buffer := &one[0]
	buffer.mu.Lock()
	buffer.owner, *j = j, Joined{one[:0], make([]struct{}, 0, buffer.uses)}
	buffer.mu.Unlock()
	all = buffer.bytes[:0:size]
	for _, b := range batches {
		all = append(all, b...)
	}
	return all
}

// Release returns the buffer of j if it was taken for one of the partitions, among which j is.
// Otherwise the program has copied the partition from another struct.
func Release[T any](j *Joined, partitions []T) {
	if cap(j.buffer) > 0 {
		j.release(unsafeio.Bounds(partitions))
	}
}

func (j *Joined) release(start, end uintptr) {
	b := Hidden(j.buffer)
	b.mu.Lock()
	defer b.mu.Unlock()
	if at := reflect.ValueOf(b.owner).Pointer(); start <= at && at < end {
		b.owner, b.uses = nil, (b.uses+1)&math.MaxInt
		joinBuffers[bits.Len(uint(len(b.bytes)-1))].Put((*[1]joinBuffer)(j.buffer[:1]))
	}
}

// returned reports whether records lie in the buffer of j, and that has been returned.
func (j *Joined) returned(records []byte) bool {
	b := Hidden(j.buffer)
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.uses != cap(j.uses) && extentOf(records).overlaps(extentOf(b.bytes))
}

// Records is like Bytes for a records field.
func (e *Encoder) Records(dst, s []byte, null bool) []byte {
	if Debug && e.fits(dst, int64(len(s))) {
		life.CheckRecords(s)
	}
	at, n := len(dst), len(s)+1
	if end := at + 1 + n; e.Flexible && n >= 1<<7 && n < 1<<14 && uint(end) <= uint(cap(dst)) && end-e.Start <= math.MaxInt32 {
		dst = dst[:end]
		dst[at], dst[at+1] = byte(n)|0x80, byte(n>>7)
		copy(dst[at+2:], s)
		return dst
	}
	return e.Bytes(dst, s, null)
}

// Joined fails if the records of a partition lie in a buffer that has been returned.
func (e *Encoder) Joined(records []byte, j *Joined) {
	if cap(j.buffer) > 0 && j.returned(records) {
		e.Failed, e.refilled = true, true
	}
}
