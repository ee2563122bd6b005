// What CopyTo has made stays as it is.

package api_test

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

func TestCopiesOutlastAnyRefill(t *testing.T) {
	other := produceTo(t, "others", "second")
	for name, refill := range map[string]func(*produce.RequestData){
		"only copies": func(*produce.RequestData) {},
		"BorrowTo":    other.BorrowTo,
		"Reset and append": func(d *produce.RequestData) {
			d.Reset()
			d.Topics = append(d.Topics, produce.RequestTopicData{Topic: topicA})
		},
		"Reset and AddPartition": func(d *produce.RequestData) {
			d.Reset()
			d.AddPartition(topicA, noID, 0).Records = topicA
		},
		"Reset and AddPartitionOf": func(d *produce.RequestData) {
			d.Reset()
			addAll(d, other)
		},
		"AddPartitionOf and BorrowTo": func(d *produce.RequestData) {
			addAll(d, other)
			other.BorrowTo(d)
		},
	} {
		t.Run(name, func(t *testing.T) {
			var d produce.RequestData
			var kept []produce.RequestData
			topics := []string{"orders", "wages_", "audit_"}
			for _, topic := range topics {
				view := produceTo(t, topic)
				view.CopyTo(&d)
				clear(view.Body())
				kept = append(kept, d)
				refill(&d)
			}
			for i, topic := range topics {
				wantTopics(t, kept[i].Topics, topic+"="+topic)
			}
		})
	}
}
