package records

import (
	"encoding/binary"

	"github.com/kafkawire/kafkawire/fastcodec/internal/spare"
)

// RecordData is a record to be written by Builder.AppendRecord. Record.Fill fills it.
type RecordData struct {
	Attributes     int8  // unused by Kafka
	TimestampDelta int64 // ms after the batch's BaseTimestamp
	OffsetDelta    int32
	Key, Value     []byte // nil is null
	Headers        []Header
}

// Fill sets the fields of d, so that a Builder can write the record again. It doesn't copy
// the key, the value and the headers: d is valid as long as they are. The next Fill reuses
// the array of d.Headers, unless that field is set to nil or to a new slice. Fill writes to a
// slice of the caller's only in a new struct such as RecordData{Headers: scratch[:0]}.
// An array that Fill made for d is reused whenever d.Headers holds it, even if it was replaced in between.
func (r Record) Fill(d *RecordData) {
	headers, room := r.Headers(), d.Headers
	isNew := len(room) == 0 && d.Key == nil && d.Value == nil && d.OffsetDelta == 0
	if headers.Len() > cap(room) || !isNew && cap(room) > 0 {
		room = d.headerRoom(headers.Len())
	}
	d.Attributes = r.Attributes()
	d.TimestampDelta = r.TimestampDelta()
	d.OffsetDelta = r.OffsetDelta()
	d.Key, d.Value, d.Headers = r.Key(), r.Value(), headers.AppendTo(room)
}

// Fill marks an array of headers in its last element, as package spare describes. The Value is
// headerMark, and the Key has the mark, or is nil in an array from headerBlock.
var (
	headerMark  [1]byte
	headerBlock spare.Block[Header]
)

// headerRoom returns an empty slice with room for n headers that Fill may write to.
func (d *RecordData) headerRoom(n int) []Header {
	old := d.Headers
	var last Header
	if cap(old) > len(old) {
		last = old[:cap(old)][cap(old)-1]
	}
	marked := len(last.Value) == 1 && &last.Value[0] == &headerMark[0]
	switch {
	case marked && n < cap(old) && last.Key != nil && binary.LittleEndian.Uint64(last.Key) == spare.Mark(&d.Headers, old):
		return old[:0]
	case n == 0 && len(old) == 0:
		return old[:0:0]
	case !marked && cap(old) > 0:
		room := headerBlock.Take(max(n, len(old)) + 1) // with room for what the caller appends
		room[len(room)-1].Value = headerMark[:]
		return room[:0]
	}
	room := make([]Header, max(n, cap(old)-1)+1)
	room[len(room)-1] = Header{binary.LittleEndian.AppendUint64(nil, spare.Mark(&d.Headers, room)), headerMark[:]}
	return room[:0]
}
