package main

import (
	"fmt"
	"math/bits"
	"strings"

	"github.com/kafkawire/kafkawire/bench/varied"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

// frame is a frame that all workers get.
type frame struct {
	sample.Frame
	message  message
	recorded bool
	batch    bool // the body is a record batch, not a message
}

// name returns the name of the frame's message in the workers.
func (f frame) name() string {
	if f.batch {
		return "RecordBatch"
	}
	return f.message.name()
}

// selectFrames returns DescribeQuorum and Metadata responses of several sizes, and one recorded
// frame per message, version and magnitude of its size. Record batches follow.
func selectFrames() (frames []frame, err error) {
	for _, f := range []sample.Frame{sample.SmallQuorum(), sample.Quorum3x5x5(), sample.Metadata10x12(), sample.Metadata100x10()} {
		f.Name += fmt.Sprintf(", %d bytes", len(f.Body))
		frames = append(frames, frame{Frame: f})
	}
	all, err := sample.Recorded()
	if err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	for _, f := range all {
		kind := fmt.Sprint(f.Key, f.Response, f.Version, bits.Len(uint(len(f.Body))))
		if len(f.Body) > 0 && !seen[kind] {
			seen[kind] = true
			frames = append(frames, frame{Frame: f, recorded: true})
		}
	}
	for i := range frames {
		f := &frames[i]
		api, err := schema.ByKey(int16(f.Key))
		if err != nil {
			return nil, err
		}
		f.message = message{api.Messages[0], f.Version, f.Key, f.Response}
		if f.Response {
			f.message.Message = api.Messages[1]
		}
	}
	for i, batch := range varied.Batches(5000) {
		for _, d := range batch {
			for j := range d.Headers { // kafka-protocol keeps one header per key
				d.Headers[j].Key = fmt.Appendf(nil, "%s%d", d.Headers[j].Key, j)
			}
		}
		body, err := batch.Encode(records.None)
		if err != nil {
			return nil, err
		}
		frames = append(frames, frame{Frame: sample.Frame{Name: fmt.Sprint("record batch ", i), Body: body}, batch: true})
	}
	return frames, nil
}

// messages returns the different messages of frames.
func messages(frames []frame) (all []message) {
	seen := map[string]bool{}
	for _, f := range frames {
		if name := f.name(); !f.batch && !seen[name] {
			seen[name] = true
			all = append(all, f.message)
		}
	}
	return all
}

// text returns the frames as the workers read them.
func text(frames []frame) string {
	var w strings.Builder
	for _, f := range frames {
		fmt.Fprintf(&w, "%s: %x\n", f.name(), f.Body)
	}
	return w.String()
}
