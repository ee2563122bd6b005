package layout

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// Parts has the header and the body of a [Frame].
type Parts struct {
	// Key and Version are those of the request. The body of an ApiVersions response can have
	// another version; see [ForResponse].
	Key     fastcodec.APIKey
	Version int16
	// Header and Body alias the frame. Body includes trailing bytes.
	Header, Body []byte
	// HeaderLayout reads Header. If the header's version is unknown, both cover only the fields
	// that every version has.
	HeaderLayout *Message
	// BodyLayout reads Body. It is nil if the API or version is unknown.
	BodyLayout *Message
}

// Split checks the size and the header of a frame and returns its parts. It doesn't check the
// body. For an incomplete frame, the error wraps [fastcodec.ErrShort].
func (f Frame) Split() (p Parts, err error) {
	// A frame that is in memory needs no limit.
	payload, rest, missing, err := fastcodec.Limits{Frame: max(len(f.Data), fastcodec.DefaultLimits.Frame)}.Split(f.Data)
	switch {
	case err != nil:
		return p, err
	case missing > 0:
		return p, fmt.Errorf("incomplete frame, %s missing: %w", byteCount(missing), fastcodec.ErrShort)
	case len(rest) > 0:
		return p, fmt.Errorf("%s after the frame, offset %d", byteCount(len(rest)), len(f.Data)-len(rest))
	case f.Response:
		_, p.Body, err = fastcodec.ParseResponse(payload, f.Key, f.Version)
		p.BodyLayout, _ = ForResponse(f.Key, f.Version, p.Body)
	default:
		_, p.Body, err = fastcodec.ParseRequest(payload)
		f.peekRequest(payload)
		p.BodyLayout, _ = For(f.Key, false, f.Version)
	}
	if err != nil {
		return Parts{}, err
	}
	p.Key, p.Version, p.Header = f.Key, f.Version, slices.Clip(payload[:len(payload)-len(p.Body)])
	p.HeaderLayout, err = f.headerLayout(f.headerVersion(), len(p.Header) > withoutClientID)
	return p, err
}

// withoutClientID is the size of a request header of version 0.
const withoutClientID = 8

// peekRequest sets Key and Version from the payload of a request, and reports whether it has them.
func (f *Frame) peekRequest(payload []byte) bool {
	if len(payload) < 4 {
		return false
	}
	f.Key, f.Version = fastcodec.APIKey(binary.BigEndian.Uint16(payload)), int16(binary.BigEndian.Uint16(payload[2:]))
	return true
}

// headerVersion returns the version of the header, or fastcodec.UnknownHeader.
func (f *Frame) headerVersion() int16 {
	version, known := f.Key.RequestHeaderVersion(f.Version)
	if f.Response {
		version, known = f.Key.ResponseHeaderVersion(f.Version)
	}
	if !known {
		return fastcodec.UnknownHeader
	}
	return version
}

// headerLayout returns the header of a version. An unknown one begins with the fields of
// version 0, and clientID says whether a client id follows them.
func (f *Frame) headerLayout(version int16, clientID bool) (*Message, error) {
	switch {
	case f.Response:
		return Named("ResponseHeader", max(version, 0))
	case version == fastcodec.UnknownHeader && clientID:
		version = 1
	}
	return Named("RequestHeader", max(version, 0))
}
