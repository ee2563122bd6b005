package records

import "github.com/kafkawire/kafkawire/fastcodec/internal/own"

// RecordData is a record to be written by Builder.AppendRecord. Record.Fill fills it.
type RecordData struct {
	Attributes     int8  // unused by Kafka
	TimestampDelta int64 // ms after the batch's BaseTimestamp
	OffsetDelta    int32
	Key, Value     []byte // nil is null
	Headers        []Header

	headers own.Memory[own.Array[Header]] // what Fill reuses; Headers may be the caller's slice
}

// Fill sets the fields of d, so that a Builder can write the record again. It doesn't copy
// the key, the value and the headers: d is valid as long as they are. The next Fill reuses
// the array of d.Headers, unless that field is set to nil or to a new slice. Fill writes to a
// slice of the caller's only in a new struct such as RecordData{Headers: scratch[:0]}.
func (r Record) Fill(d *RecordData) {
	headers, room := r.Headers(), d.Headers
	isNew := d.headers == nil && d.Key == nil && d.Value == nil && len(room) == 0
	if headers.Len() > cap(room) || !isNew && cap(room) > 0 {
		room = d.headers.Get().Next(room, headers.Len())
	}
	d.Attributes = r.Attributes()
	d.TimestampDelta = r.TimestampDelta()
	d.OffsetDelta = r.OffsetDelta()
	d.Key, d.Value, d.Headers = r.Key(), r.Value(), headers.AppendTo(room)
}
