package main

import (
	"fmt"
	"math/bits"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

// frame is a frame that all workers get.
type frame struct {
	sample.Frame
	message  message
	recorded bool
}

// selectFrames returns DescribeQuorum and Metadata responses of several sizes, and one recorded
// frame per message, version and magnitude of its size.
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
	return frames, nil
}

// messages returns the different messages of frames.
func messages(frames []frame) (all []message) {
	seen := map[string]bool{}
	for _, f := range frames {
		if name := f.message.name(); !seen[name] {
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
		fmt.Fprintf(&w, "%s: %x\n", f.message.name(), f.Body)
	}
	return w.String()
}
