// How a client whose ApiVersions request is newer than this module is made to ask again.

package rewriting

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// AppendUnsupported appends the frame of an ApiVersions request, with a version that no broker supports. Replacing only
// the response isn't enough: a SASL listener that has answered one such request successfully refuses the client's second.
func AppendUnsupported(dst, frame []byte) []byte {
	dst = append(dst, frame[:6]...) // size and API key
	return append(binary.BigEndian.AppendUint16(dst, math.MaxInt16), frame[8:]...)
}

// AppendRefusal appends the refusal that replaces frame, the broker's response to such a request.
// The client may ask again at the versions from lowest to highest.
func AppendRefusal(dst, frame []byte, lowest, highest int16) []byte {
	id := int32(binary.BigEndian.Uint32(frame[4:]))
	out := fastcodec.AppendVersionReply(dst, id, lowest, highest)
	// If the broker's reply differs only in its highest version, which comes last, take the lower one.
	if reply := out[len(dst):]; len(frame) == len(reply) && bytes.HasPrefix(frame, reply[:len(reply)-2]) {
		highest = min(highest, int16(binary.BigEndian.Uint16(frame[len(frame)-2:])))
	}
	return fastcodec.AppendVersionReply(out[:len(dst)], id, lowest, highest)
}
