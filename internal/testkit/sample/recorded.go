package sample

import (
	"fmt"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// Recorded returns the frames of all recorded connections, in their order, without those
// that are no Kafka messages.
func Recorded() ([]Frame, error) {
	captured, err := conform.Captures()
	return Captured(captured), err
}

// Captured returns the frames of a capture in the same way.
func Captured(captured []conform.Capture) (frames []Frame) {
	for _, c := range captured {
		if len(c.Frame) < fastcodec.SizePrefix {
			continue
		}
		payload := c.Frame[fastcodec.SizePrefix:]
		f := Frame{Key: c.Key, Response: c.Response(), Version: c.Version, Payload: payload}
		if !c.Key.HasVersion(c.Version) {
			continue
		}
		var err error
		if f.Response {
			_, f.Body, err = fastcodec.ParseResponse(payload, c.Key, c.Version)
		} else {
			_, f.Body, err = fastcodec.ParseRequest(payload)
		}
		if err == nil {
			frames = append(frames, f.named())
		}
	}
	return frames
}

// Vectors returns the reference vectors with random values: each message, at each version.
func Vectors() ([]Frame, error) {
	vectors, err := conform.Vectors("vectors")
	var frames []Frame
	for _, v := range vectors {
		if v.Flavor == "random" {
			f := Frame{Key: v.API, Response: v.Response(), Version: v.Version, Payload: v.Frame[fastcodec.SizePrefix:], Body: v.Body()}
			frames = append(frames, f.named())
		}
	}
	return frames, err
}

// named returns f with its name set.
func (f Frame) named() Frame {
	kind := "request"
	if f.Response {
		kind = "response"
	}
	f.Name = fmt.Sprintf("%v %s v%d, %d bytes", f.Key, kind, f.Version, len(f.Body))
	return f
}
