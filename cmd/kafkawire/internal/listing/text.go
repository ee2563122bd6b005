package listing

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// appendBatch appends the line of a batch, which is at the given offset. intact says that its
// checksum is right.
func appendBatch(dst []byte, b records.Batch, at int, intact bool) []byte {
	put := func(format string, args ...any) { dst = fmt.Appendf(append(dst, ' '), format, args...) }
	dst = append(dst, "batch"...)
	if b.Magic() == records.Magic2 {
		put("offsets=%d..%d", b.BaseOffset(), b.LastOffset())
	} else {
		put("offset=%d", b.BaseOffset())
	}
	put("at=%d size=%d magic=%d codec=%s", at, b.Size(), b.Magic(), b.Codec())
	if n := b.Count(); b.Magic() < records.Magic2 && n < 0 {
		put("records=wrapper")
	} else {
		put("records=%d", n)
	}
	if t := b.TimestampType(); t != records.NoTimestampType {
		put("%s=", t)
		dst = appendTimes(dst, b)
	}
	if epoch := b.LeaderEpoch(); epoch != -1 {
		put("epoch=%d", epoch)
	}
	if id := b.ProducerID(); id != -1 {
		put("producer=%d/%d", id, b.ProducerEpoch())
	}
	if first := b.BaseSequence(); first != -1 {
		put("sequence=%d..%d", first, b.LastSequence())
	}
	more := b.Attributes().WithCodec(records.None) &^ (records.LogAppendTimeBit | records.DeleteHorizonBit)
	if b.Magic() == records.Magic2 && more != 0 {
		put("%s", strings.ReplaceAll(strings.TrimPrefix(more.String(), "none, "), ", ", " "))
	}
	if ms, ok := b.DeleteHorizon(); ok {
		put("delete-horizon=%s", layout.AppendTime(nil, ms))
	}
	if intact {
		put("crc=right")
	} else {
		put("crc=wrong")
	}
	return dst
}

// appendTimes appends the first and the largest time of a batch's records, or a message's only time.
func appendTimes(dst []byte, b records.Batch) []byte {
	_, hasHorizon := b.DeleteHorizon()
	switch {
	case b.Magic() < records.Magic2:
		return layout.AppendTime(dst, b.MaxTimestamp())
	case b.TimestampType() == records.LogAppendTime:
		dst = layout.AppendTime(dst, b.MaxTimestamp()) // BaseTimestamp may still be the producer's
	case hasHorizon:
		// The horizon has replaced the first time in the header.
	default:
		dst = layout.AppendTime(dst, b.BaseTimestamp())
	}
	dst = append(dst, ".."...)
	return layout.AppendTime(dst, b.MaxTimestamp())
}

// maxRecordLine is the length after which the headers of a record are cut.
const maxRecordLine = 1 << 16

// appendRecord appends the line of a record. most limits the bytes of each key and value, as
// in layout.AppendBytes, and the whole line. The messages of an internal topic are shown
// whole; topic is nil for others.
func appendRecord(dst []byte, r records.Record, control bool, topic *layout.Topic, most int) []byte {
	dst = strconv.AppendInt(append(dst, "  record offset="...), r.Offset(), 10)
	if ms := r.Timestamp(); ms != -1 {
		dst = layout.AppendTime(append(dst, " time="...), ms)
	}
	if control {
		dst = fmt.Appendf(dst, " control=%q", records.ControlText(r))
	}
	content := func(b []byte) {
		dst = layout.AppendBytes(dst, b, most)
		if most > 0 && len(b) > most {
			dst = fmt.Appendf(dst, "(%d bytes)", len(b))
		}
	}
	part := func(b []byte, m recordMessage) {
		if m.Name != "" {
			dst = fmt.Appendf(dst, "%s v%d %s", m.Name, *m.Version, m.Body)
			return
		}
		content(b)
		if m.Error != "" {
			dst = fmt.Appendf(dst, " error=%q", m.Error)
		}
	}
	key, value := recordMessages(topic, control, r.Key(), r.Value())
	dst = append(dst, " key="...)
	part(r.Key(), key)
	dst = append(dst, " value="...)
	part(r.Value(), value)
	if r.Headers().Len() == 0 {
		return dst
	}
	dst = append(dst, " headers=["...)
	start := len(dst)
	for key, value := range r.Headers().All() {
		if most > 0 && len(dst)-start > maxRecordLine {
			dst = fmt.Appendf(dst, "...(%d headers)", r.Headers().Len())
			break
		}
		if dst[len(dst)-1] != '[' {
			dst = append(dst, ' ')
		}
		content(key)
		dst = append(dst, '=')
		content(value)
	}
	return append(dst, ']')
}

// recordMessage is the message in the key or value of a record of an internal topic.
type recordMessage struct {
	Name    string          `json:"name,omitempty"`
	Version *int16          `json:"version,omitempty"`
	Body    json.RawMessage `json:"body,omitempty"`
	Error   string          `json:"error,omitempty"` // instead of the others
}

// recordMessages returns the messages in a record. They are empty for a null, for a type
// that only later releases of Kafka have, and if topic is nil. KRaft's control records have one
// in their value, whatever the topic.
func recordMessages(topic *layout.Topic, control bool, key, value []byte) (k, v recordMessage) {
	if control {
		_, t, _ := records.ParseControlKey(key)
		return k, newRecordMessage(schema.Control(int16(t), value, layout.Named))
	}
	if topic == nil {
		return k, v
	}
	return newRecordMessage(topic.Key(key)), newRecordMessage(topic.Value(key, value))
}

func newRecordMessage(m *layout.Message, body []byte, err error) recordMessage {
	if m == nil && err == nil {
		return recordMessage{}
	}
	var text []byte
	if err == nil {
		text, err = wholeMessage(m, body)
	}
	if err != nil {
		return recordMessage{Error: err.Error()}
	}
	version := m.Version()
	return recordMessage{Name: m.Name(), Version: &version, Body: text}
}

// wholeMessage returns a message as JSON. Trailing bytes are an error.
func wholeMessage(m *layout.Message, body []byte) ([]byte, error) {
	if err := m.CheckFields(body); err != nil {
		return nil, err
	}
	text, end, err := m.AppendRecordJSON(nil, body)
	if left := len(body) - end; err == nil && left > 0 {
		err = &fastcodec.Error{Message: m.Name(), Version: m.Version(), Offset: end, Err: fastcodec.ErrTrailing, Refused: int64(left)}
	}
	return text, err
}
