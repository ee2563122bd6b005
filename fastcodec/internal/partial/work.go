package partial

import (
	"math"

	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/fastcodec/internal/view"
)

// The most memory that it takes to copy, split, rename or refuse a part of a body, by measurement.
const (
	// WorkPerElement has room for an element in a view and a struct, and for its verdict and its result.
	WorkPerElement = 5 * view.LeastCost
	// WorkPerByte is for a byte of text.
	WorkPerByte = 6
	// workPerEmbedded is for a byte of a subscription or assignment, where each name of one letter can get a prefix.
	workPerEmbedded = 32
)

// Work estimates the memory to copy, split, rename or refuse a body. Once sure exceeds most, it counts no further.
// possible also has the work on fields of type bytes, which usually need none.
func (m *Message) Work(body []byte, most int64) (sure, possible int64) {
	w := message.Weigh(body, m.root.whole, m.response != nil, int(min(most/WorkPerElement, math.MaxInt32)))
	sure = WorkPerElement*int64(w.Elements) + WorkPerByte*int64(w.Text)
	return sure, sure + workPerEmbedded*int64(w.Bytes)
}
