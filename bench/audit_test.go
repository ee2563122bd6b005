package main

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// An auditor reads every frame, and adds up who sends what and how many bytes of records go
// through each partition.
type auditor struct {
	frames  [128]int // by API key
	clients int      // bytes in client ids
	records int      // bytes in records
	last    int      // the sum of partition numbers
}

func auditSides(frames []frame) []side {
	var a auditor
	audit := func(read func(*auditor, *frame)) {
		a = auditor{}
		for i := range frames {
			read(&a, &frames[i])
		}
		sink = uint64(a.clients)<<40 + uint64(a.last)<<20 + uint64(a.records)
	}
	return withKmsg(func() { audit((*auditor).read) }, func() { audit((*auditor).readKmsg) })
}

func (a *auditor) read(f *frame) {
	a.frames[f.Key&127]++
	if !f.Response {
		_, _, _, client, _ := fastcodec.PeekRequest(f.Payload)
		a.clients += len(client)
	}
	view := f.view()
	must(view.Parse(f.Body, f.Version))
	switch m := view.(type) {
	case *produce.Request:
		for p := range m.Partitions() {
			a.records, a.last = a.records+len(p.Records()), a.last+int(p.Partition())
		}
	case *fetch.Response:
		for p := range m.Partitions() {
			a.records, a.last = a.records+len(p.Records()), a.last+int(p.Partition())
		}
	}
}

func (a *auditor) readKmsg(f *frame) {
	a.frames[f.Key&127]++
	if !f.Response {
		_, _, _, client, _ := fastcodec.PeekRequest(f.Payload) // kmsg has nothing for headers
		a.clients += len(client)
	}
	k := newKmsg(f)
	must(k.UnsafeReadFrom(f.Body))
	switch m := k.(type) {
	case *kmsg.ProduceRequest:
		for i := range m.Topics {
			for _, p := range m.Topics[i].Partitions {
				a.records, a.last = a.records+len(p.Records), a.last+int(p.Partition)
			}
		}
	case *kmsg.FetchResponse:
		for i := range m.Topics {
			for _, p := range m.Topics[i].Partitions {
				a.records, a.last = a.records+len(p.RecordBatches), a.last+int(p.Partition)
			}
		}
	}
}
