package rewrite

import (
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/deadletter"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// deadLetters checks the dead letters of one response.
type deadLetters struct {
	guard    *deadletter.Guard
	rewriter *Rewriter
	scratch  []byte
}

var deadLetterPool = sync.Pool{New: func() any {
	d := new(deadLetters)
	d.guard = deadletter.NewGuard(d.isEdited)
	return d
}}

// guardDeadLetters returns the record function for a dead-letter topic that has none of its own.
func (e *editor) guardDeadLetters() func(records.Record, *records.Edit) {
	if e.deadLetters == nil {
		e.deadLetters = deadLetterPool.Get().(*deadLetters)
		e.deadLetters.rewriter = e.rewriter
	}
	return e.deadLetters.guard.Begin()
}

func (d *deadLetters) release() {
	d.rewriter = nil
	deadLetterPool.Put(d)
}

// isEdited is the function for [deadletter.NewGuard]. A hidden topic keeps the brokers' name.
func (d *deadLetters) isEdited(source []byte) bool {
	r := d.rewriter
	d.scratch = slices.Grow(d.scratch, len(source)+minScratch)
	name, _ := call(r.edits.Topics.Response, slices.Clip(source), d.scratch)
	return deadletter.IsTopic(name) || r.edits.Records.Response(Topic{Name: r.topics.Name(name, fastcodec.UUID{})}) != nil
}
