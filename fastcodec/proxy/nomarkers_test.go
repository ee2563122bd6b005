package proxy

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestNoMarkersAppliesToAllEditsOfFetchedRecords(t *testing.T) {
	drops := inAllTopics(func(_ records.Record, e *records.Edit) { e.Drop() })
	editsFor := func(edits rewrite.Edits) func(*Session) (rewrite.Edits, error) {
		return func(*Session) (rewrite.Edits, error) { return edits, nil }
	}
	for _, noMarkers := range []bool{false, true} {
		option := rewrite.Edits{Records: rewrite.Records{AllowDrop: true, NoMarkers: noMarkers}}
		function := rewrite.Edits{Records: rewrite.Records{Response: drops}}
		both := rewrite.Edits{Records: rewrite.Records{Response: drops, AllowDrop: true, NoMarkers: noMarkers}}
		for name, o := range map[string]Options{
			"Edits":                        {Edits: both},
			"EditsFor":                     {EditsFor: editsFor(both)},
			"function of EditsFor":         {Edits: option, EditsFor: editsFor(function)},
			"option of EditsFor":           {Edits: function, EditsFor: editsFor(option)},
			"Handler":                      {Handler: editsFetched(drops), Edits: option},
			"Handler and EditsFor":         {Handler: editsFetched(drops), EditsFor: editsFor(option)},
			"Handler and another EditsFor": {Handler: editsFetched(drops), Edits: option, EditsFor: editsFor(rewrite.Edits{})},
		} {
			c, _ := loggedTrial(t, o)
			resp := fetchVia(t, c.wire, 12, 1<<20, func() *fetch.ResponseData { return fetchedLogs(batchOf(t, "dropped")) })
			var markers []bool
			for p := range resp.Partitions() {
				for it := records.Batches(p.Records()); it.Next(); {
					markers = append(markers, it.Batch().Control())
				}
			}
			if len(markers) != 1 || markers[0] == noMarkers {
				t.Errorf("%s, NoMarkers %v: batches that are markers: %v", name, noMarkers, markers)
			}
		}
	}
}

func TestNoMarkersAppliesWithoutBrokers(t *testing.T) {
	drops := editsFetched(inAllTopics(func(_ records.Record, e *records.Edit) { e.Drop() }))
	broker := handle(fastcodec.Fetch, func(r *Request) { r.Answer(fetchedLogs(batchOf(t, "dropped"))) })
	for _, noMarkers := range []bool{false, true} {
		o := Options{Handler: Chain(drops, broker)}
		o.Edits.Records = rewrite.Records{AllowDrop: true, NoMarkers: noMarkers}
		c, _ := startStandalone(t, o)
		got := parcel{t, fastcodec.Fetch, 12, true, sendData(t, c, 12, new(fetch.NewRequestData()))}
		if it := records.Batches(got.partitions()[0].records); !it.Next() || it.Batch().Control() == noMarkers {
			t.Errorf("NoMarkers %v: got %x", noMarkers, got.body)
		}
	}
}
