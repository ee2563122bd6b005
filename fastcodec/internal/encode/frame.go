package encode

// The parts of the generated methods AppendFrame that precede and follow AppendTo. None of them is
// given the body, so that it can stay on the stack.

import (
	"encoding/binary"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/generated"
)

// BeginRequest appends a gap for the size of a frame, and h. Its errors are those that
// fastcodec.AppendRequest has before it writes a body of the API key.
func BeginRequest(dst []byte, h *fastcodec.RequestHeaderData, key fastcodec.APIKey) ([]byte, error) {
	if version, _ := key.RequestHeaderVersion(h.Version); version > 0 && h.Key == key && Untagged(h) {
		if end := generated.PutRequestHeader(dst, int16(key), h.Version, h.CorrelationID, h.ClientID, version > 1); end > 0 {
			return dst[:end], nil
		}
	}
	return fastcodec.AppendRequest(dst, h, emptyBody(key))
}

// BeginResponse is like BeginRequest for a response.
func BeginResponse(dst []byte, h *fastcodec.ResponseHeaderData, key fastcodec.APIKey) ([]byte, error) {
	if version, ok := key.ResponseHeaderVersion(h.Version); ok && h.Key == key && len(h.UnknownTags) == 0 {
		if end := generated.PutResponseHeader(dst, h.CorrelationID, version > 0); end > 0 {
			return dst[:end], nil
		}
	}
	return fastcodec.AppendResponse(dst, h, emptyBody(key))
}

// Untagged reports whether h has no tagged field to write.
func Untagged(h *fastcodec.RequestHeaderData) bool {
	return uint64(len(h.UnknownTags))|h.ClientInstanceID.Hi|h.ClientInstanceID.Lo == 0
}

// An emptyBody stands for a body of an API. Go converts numbers below 256 to an interface without allocating.
type emptyBody fastcodec.APIKey

func (b emptyBody) APIKey() fastcodec.APIKey                     { return fastcodec.APIKey(b) }
func (b emptyBody) AppendTo(dst []byte, _ int16) ([]byte, error) { return dst, nil }

// EndFrame sets the size of the frame that begins at start, or removes the frame after an error.
func EndFrame(dst []byte, start int, err error) ([]byte, error) {
	if err != nil {
		return dst[:start], err
	}
	payload := dst[start+fastcodec.SizePrefix:]
	if len(payload) > math.MaxInt32 {
		_, err = fastcodec.AppendFrame(nil, payload) // words the error, and copies nothing
		return dst[:start], err
	}
	binary.BigEndian.PutUint32(dst[start:], uint32(len(payload)))
	return dst, nil
}
