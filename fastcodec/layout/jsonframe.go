package layout

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/jsonline"
)

// AppendJSON appends the frame as one JSON object, which is a line of "kafkawire json":
//
//	{"api":3,"name":"Metadata","kind":"request","version":9,"headerVersion":2,
//	 "bodyAt":20,"header":{...},"body":{...}}
//
// header and body have the form of [Message.AppendJSON]. Trailing bytes are in "trailing". If the
// API or version is unknown, "opaque" replaces the body. Both are base64. A string that isn't
// UTF-8 is an error, since JSON can't hold it. After an error, dst is returned at its old length.
func (f Frame) AppendJSON(dst []byte) ([]byte, error) {
	p, err := f.Split()
	if err != nil {
		return dst, err
	}
	f.Key, f.Version = p.Key, p.Version
	if p.BodyLayout != nil {
		p.Version = p.BodyLayout.version
	}
	out := fmt.Appendf(dst, `{"api":%d,"name":"%s","kind":"%s","version":%d,"headerVersion":%d,"bodyAt":%d,"header":`,
		int16(p.Key), p.Key, f.kind(), p.Version, f.headerVersion(), fastcodec.SizePrefix+len(p.Header))
	if out, _, err = p.HeaderLayout.appendJSON(out, p.Header, true); err != nil {
		return dst, err
	}
	if p.BodyLayout == nil {
		return append(base64.StdEncoding.AppendEncode(append(out, `,"opaque":"`...), p.Body), `"}`...), nil
	}
	out, end, err := p.BodyLayout.appendJSON(append(out, `,"body":`...), p.Body, true)
	if err != nil {
		return dst, err
	}
	if end < len(p.Body) {
		out = append(base64.StdEncoding.AppendEncode(append(out, `,"trailing":"`...), p.Body[end:]), '"')
	}
	return append(out, '}'), nil
}

func (f *Frame) kind() string {
	if f.Response {
		return "response"
	}
	return "request"
}

// FrameFromJSON returns the frame that an object in the form of [Frame.AppendJSON] stands for.
// The object needs api, kind, version, header, and either body or opaque. If name and
// headerVersion are there, they must be right. bodyAt is ignored, and so are flavor, frame and
// release, which files of test vectors have. Other members are errors.
func FrameFromJSON(text []byte) (Frame, error) {
	o, err := jsonline.Parse(text)
	if err != nil {
		return Frame{}, err
	}
	for _, name := range slices.Sorted(maps.Keys(o.Members)) {
		switch name {
		case "api", "name", "kind", "version", "headerVersion", "bodyAt", "header", "body", "opaque", "trailing", "flavor", "frame", "release":
		default:
			return Frame{}, fmt.Errorf("unknown member %q; want a line of \"kafkawire json\"", name)
		}
	}
	var f Frame
	f.Key, f.Response, f.Version = o.Message()
	payload, err := f.headerFromJSON(o)
	if err == nil {
		payload, err = f.appendBodyFromJSON(payload, o)
	}
	if err == nil {
		f.Data, err = fastcodec.AppendFrame(nil, payload)
	}
	return f, err
}

func (f *Frame) headerFromJSON(o *jsonline.Object) ([]byte, error) {
	text, version := o.Nested("header"), f.headerVersion()
	given := version
	if o.Has("headerVersion") {
		given = o.Int16("headerVersion")
	}
	// A line stays valid when a later release learns its version.
	unknown := given == fastcodec.UnknownHeader && o.Has("opaque")
	switch {
	case o.Err != nil:
		return nil, o.Err
	case unknown:
	case given != version:
		return nil, fmt.Errorf("member %q: %d, but %d is right for %s %s v%d", "headerVersion", given, version, f.Key, f.kind(), f.Version)
	case version == fastcodec.UnknownHeader:
		return nil, fastcodec.UnsupportedVersion(f.Key, !f.Response, f.Version)
	}
	members, err := jsonline.Parse(text) // AppendFromJSON reports what is wrong with them
	m, err := f.headerLayout(given, err == nil && members.Has("clientId"))
	if err != nil {
		return nil, err
	}
	header, err := m.AppendFromJSON(nil, text)
	if h := (Frame{}); !f.Response && h.peekRequest(header) && (h.Key != f.Key || h.Version != f.Version) {
		return nil, fmt.Errorf("member %q: API %d v%d, but the line has API %d v%d", "header", int16(h.Key), h.Version, int16(f.Key), f.Version)
	}
	return header, err
}

func (f *Frame) appendBodyFromJSON(dst []byte, o *jsonline.Object) ([]byte, error) {
	if o.Has("opaque") {
		if o.Has("body", "trailing") {
			return nil, errors.New(`member "opaque" together with "body" or "trailing"`)
		}
		dst = append(dst, jsonline.Get[[]byte](o, "opaque")...)
		return dst, o.Err
	}
	text := o.Nested("body")
	m, err := For(f.Key, f.Response, f.Version)
	if err = cmp.Or(o.Err, err); err != nil {
		return nil, err
	}
	dst, err = m.AppendFromJSON(dst, text)
	if o.Has("trailing") {
		dst = append(dst, jsonline.Get[[]byte](o, "trailing")...)
	}
	return dst, cmp.Or(err, o.Err)
}
