package identify

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
)

// WithSize returns data, with a size prefix added if it is a single frame that lacks one.
func (r *Reader) WithSize(data []byte) []byte {
	if r.sizeless = !r.HasSize(data); r.sizeless {
		data, _ = fastcodec.AppendFrame(nil, data) // HasSize has read it as a whole message
	}
	return data
}

// Next removes the first frame from data and finds out which message it holds. If its size is
// invalid, it has all of data.
func (r *Reader) Next(data []byte) (f *capture.Frame, rest []byte) {
	f = &capture.Frame{Frame: layout.Frame{Data: data, Response: r.Response, Key: r.Key, Version: r.Version}, Sizeless: r.sizeless}
	payload, rest, missing, err := capture.Cut(data)
	switch {
	case err != nil:
		return f, nil
	case payload == nil: // it is incomplete
		payload, rest = data[min(len(data), fastcodec.SizePrefix):], nil
	default:
		f.Data = data[:fastcodec.SizePrefix+len(payload)]
	}
	readings := r.readings(payload, len(payload)+missing)
	if len(readings) == 0 {
		return f, rest
	}
	best := readings[0]
	f.Response, f.Key, f.Version = best.Response, best.Key, best.Version
	isKnown := best.Answer || r.Key != fastcodec.NoAPI && r.Version != fastcodec.NoVersion
	switch {
	case isKnown:
	case !best.Whole:
		f.Guesses = firstPerAPI(readings)
	case best.Response:
		f.Guesses = splitByFields(payload, readings)
	}
	return f, rest
}
