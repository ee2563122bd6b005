package listing

import (
	"encoding/json"
	"errors"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
)

// maxJSON is the most that a batch may hold to be printed with -json: bytes in its keys and
// values, with 64 more for each record and header.
const maxJSON = 64 << 20

// fitsJSON reports whether a batch can be held in memory as JSON.
func (l *Lister) fitsJSON(b records.Batch) bool {
	size := 0
	for l.Reader.OpenBatch(b); l.Reader.Next() && size <= maxJSON; {
		r := l.Reader.Record()
		size += 64 + len(r.Bytes()) + 64*r.Headers().Len()
	}
	l.Reader.Release()
	return size <= maxJSON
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
	text, err := json.Marshal(b)
	if err != nil {
		l.Problem(err)
		return
	}
	l.Out.Write(append(text, '\n'))
}
