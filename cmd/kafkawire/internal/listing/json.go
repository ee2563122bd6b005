package listing

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
)

// maxJSON is the most memory that -json spends on each of these: the records and headers of a batch
// at 64 bytes each, the messages in them, and the content of one record.
const maxJSON = 64 << 20

// fitsJSON reports whether a batch can be printed as JSON.
func (l *Lister) fitsJSON(b records.Batch) bool {
	defer l.Reader.Release()
	parts := 0
	for l.Reader.OpenBatch(b); l.Reader.Next(); {
		r := l.Reader.Record()
		parts += 1 + r.Headers().Len()
		if parts > maxJSON/64 || len(r.Bytes()) > maxJSON {
			return false
		}
	}
	return true
}

// jsonBatch is a line of -json.
type jsonBatch struct {
	File      string `json:"file"`
	Line      int    `json:"line,omitempty"`
	Frame     int    `json:"frame,omitempty"`
	API       string `json:"api,omitempty"`
	Topic     string `json:"topic,omitempty"`
	Partition *int   `json:"partition,omitempty"`
	At        int    `json:"at"`
	*verify.Batch
	Records *[]jsonRecord `json:"records,omitempty"`
	Error   string        `json:"error,omitempty"`
	Left    int           `json:"leftOver,omitempty"`
}

// jsonRecord is a record in a line of -json.
type jsonRecord struct {
	verify.Record
	KeyMessage   recordMessage `json:"keyMessage,omitzero"`
	ValueMessage recordMessage `json:"valueMessage,omitzero"`
}

// jsonRecords returns the records of a batch, with their messages.
func jsonRecords(b *verify.Batch, topic *layout.Topic) (all []jsonRecord, err error) {
	all = make([]jsonRecord, len(b.Records))
	size := 0
	for i, r := range b.Records {
		all[i].Record = r
		if size > maxJSON {
			err = errors.New("more messages than -json can print")
			continue
		}
		all[i].KeyMessage, all[i].ValueMessage = recordMessages(topic, b.Control, r.Key, r.Value)
		size += len(all[i].KeyMessage.Body) + len(all[i].ValueMessage.Body)
	}
	return all, err
}

func (l *Lister) print(o *origin, b *jsonBatch) {
	b.File, b.Line, b.Frame, b.API, b.Topic = o.file, o.line, o.frame, o.api, o.topic
	if o.api != "" {
		b.Partition = &o.partition
	}
	// The records are encoded one by one, since their text is much larger than the batch.
	head := *b
	head.Records, head.Error = nil, ""
	l.Out.Write(bytes.TrimSuffix(encode(l, &head), []byte("}")))
	if b.Records != nil {
		l.Out.WriteString(`,"records":[`)
		for i := range *b.Records {
			if i > 0 {
				l.Out.WriteByte(',')
			}
			l.Out.Write(encode(l, &(*b.Records)[i]))
		}
		l.Out.WriteByte(']')
	}
	if b.Error != "" {
		fmt.Fprintf(l.Out, `,"error":%s`, encode(l, b.Error))
	}
	l.Out.WriteString("}\n")
}

// encode returns a part of a line as JSON.
func encode[T *jsonBatch | *jsonRecord | string](l *Lister, v T) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		l.Problem(err)
	}
	return text
}
