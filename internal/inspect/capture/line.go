package capture

import (
	"cmp"
	"errors"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/jsonline"
)

// Form is the kind of file that a line comes from.
type Form int

// The forms. docs/formats.md and testdata/vectors/README.md list their members.
const (
	Unknown  Form = iota
	Recorded      // a frame of a recorded connection
	Fields        // a frame as "kafkawire json" prints it
	Vector        // a frame with the values that Kafka has written in it
	Verdict       // a body with the result of Kafka's reader
	Data          // a message without a frame
	Batches       // record batches with their values
)

// Line is a JSON object in one of the forms.
type Line struct {
	*jsonline.Object
	Form Form
}

// formOf looks for members that only one form has, so that a line that lacks others is still
// reported as one of that form.
func formOf(o *jsonline.Object) Form {
	switch {
	case o.Has("batches", "codec", "magic"):
		return Batches
	case o.Has("dir", "conn", "seq"):
		return Recorded
	case o.Has("accepted", "change"):
		return Verdict
	case o.Has("frame") || o.Has("header") && o.Has("flavor"):
		return Vector
	case o.Has("bodyAt", "headerVersion", "header"):
		return Fields
	case o.Has("bytes") && !o.Has("api", "kind"):
		return Data
	}
	return Unknown
}

// ErrNoFrame is the error of a line whose form has no frame.
var ErrNoFrame = errors.New("a line without a frame: want one of a vectors or captures file")

// Parse returns the frame or message in a line. If text is a JSON object, the result has a Line
// even after an error. The Line aliases text.
func Parse(text []byte) (*Frame, error) {
	o, err := jsonline.Parse(text)
	if err != nil {
		return new(Frame), err
	}
	f := &Frame{Line: &Line{o, formOf(o)}}
	switch f.Line.Form {
	case Recorded:
		f.Data, f.Response, f.Key, f.Version = o.Hex("frame"), o.Either("dir", "c2s", "s2c"), fastcodec.APIKey(o.Int16("key")), o.Int16("version")
	case Fields:
		f.Frame, err = layout.FrameFromJSON(text)
	case Vector:
		f.Data = o.Hex("frame")
		f.Key, f.Response, f.Version = o.Message()
	case Verdict:
		f.Data = o.Hex("bytes")
		f.Key, f.Response, f.Version = o.Message()
		f.Message, err = layout.For(f.Key, f.Response, f.Version)
	case Data:
		f.Data, f.Key, f.Version = o.Hex("bytes"), fastcodec.NoAPI, o.Int16("version")
		f.Message, err = layout.Named(o.Text("name"), f.Version)
	default:
		err = ErrNoFrame
	}
	return f, cmp.Or(o.Err, err)
}

// Is reports whether the frame comes from a line of a form.
func (f *Frame) Is(form Form) bool { return f.Line != nil && f.Line.Form == form }
