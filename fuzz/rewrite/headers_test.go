// Frames whose size, header or version decides their result.

package rewrite

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// checkBadHeader sends a frame with a wrong size, and one that ends inside of its header.
func (c *connection) checkBadHeader(in *input) {
	ctx := c.unread(in, rewrite.ProtocolUnknown)
	frame := in.frame()
	frame = testenv.Pick(c.r, frame[:c.r.IntN(8)], frame[:len(frame)-1], append(frame, 0))
	if got := c.send(frame, in.response, &ctx); !errors.Is(got.err, fastcodec.ErrFrameSize) {
		c.t.Fatalf("%v: a frame with a wrong size has the error %v", in.Message, got.err)
	}
	header := in.header[:c.r.IntN(len(in.header))]
	got := c.send(frameOf(header, nil), in.response, &ctx)
	_, _, want := fastcodec.ParseRequest(header)
	if in.response {
		_, _, want = fastcodec.ParseResponse(header, in.key, in.Version)
	}
	if touches, err := c.rewriter.Touches(in.key, in.Version, in.response); touches && err == nil {
		if !errors.Is(got.err, errors.Unwrap(want)) || got.err.(*fastcodec.Error).Message == in.Schema.Name {
			c.t.Fatalf("%v: the header %x has the error %v, want %v", in.Message, header, got.err, want)
		}
	}
}

// unsupportedVersion begins an ApiVersions response that has version 0, whatever the request had.
var unsupportedVersion = []byte{0, 35}

// versionReply returns such a response with the versions of ApiVersions alone.
func versionReply(correlation []byte, lowest, highest int16) []byte {
	return frameOf(correlation, []byte{0, 35, 0, 0, 0, 1, 0, 18, 0, byte(lowest), 0, byte(highest)})
}

// checkUnknown sends a request and a response of an unknown API or version.
func (c *connection) checkUnknown() {
	key := randomKey(c.r)
	lowest, highest, _ := key.Versions()
	version := testenv.Pick(c.r, lowest-1, highest+1, highest+1, math.MaxInt16-1, math.MinInt16)
	correlation := binary.BigEndian.AppendUint32(nil, c.r.Uint32())
	rest := slices.Concat(correlation, letters[:c.r.IntN(4)])
	brokerLowest, brokerHighest := int16(sometimes(c.r, 0.2, 1)), int16(c.r.IntN(9))
	sent := [2][]byte{frameOf(requestStart(key, version), rest), versionReply(correlation, brokerLowest, brokerHighest)}
	isReply := c.r.IntN(4) > 0
	if !isReply {
		sent[1] = testenv.Pick(c.r, frameOf(rest, nil), frameOf(correlation, make([]byte, 12)))
	}
	want := sent
	if key == fastcodec.APIVersions && c.edits.clamps() { // the client has to ask again
		if low, high, ok := c.edits.offered(key, lowest, highest); ok {
			lowest, highest = low, high
		}
		if isReply && lowest == brokerLowest {
			highest = min(highest, brokerHighest)
		}
		want = [2][]byte{frameOf(requestStart(key, math.MaxInt16), rest), versionReply(correlation, lowest, highest)}
	}
	c.memory = &memory{}
	for i, response := range []bool{false, true} {
		got := c.send(sent[i], response, &c.ctx)
		touches, err := c.rewriter.Touches(key, version, response)
		barred := c.edits.barred(key, version, response)
		if !errors.Is(got.err, barred) || !bytes.Equal(got.frame, want[i]) || c.ctx.Refusal() != 0 {
			c.t.Fatalf("%v v%d: got %x, %v and %v, want %x and %v", key, version, got.frame, got.err, c.ctx.Refusal(), want[i], barred)
		}
		if !errors.Is(err, barred) || touches != got.changed {
			c.t.Fatalf("%v v%d: Touches returns %t and %v, want %t and %v", key, version, touches, err, got.changed, barred)
		}
	}
}

// checkHiddenOffer checks that ApiVersions can't be hidden.
func (c *connection) checkHiddenOffer() {
	e := c.edits.Edits
	e.Versions.Hide = slices.Insert(slices.Clone(e.Versions.Hide), c.r.IntN(len(e.Versions.Hide)+1), fastcodec.APIVersions)
	if _, err := rewrite.Compile(e); err == nil {
		c.t.Fatalf("Compile hides %v", e.Versions.Hide)
	}
}

// checkOldOffer answers an ApiVersions request as a broker does that lacks its version.
func (c *connection) checkOldOffer(version int16) {
	in := randomInput(c.r, byName["ApiVersionsResponse"][0], c.edits)
	copy(in.body, unsupportedVersion)
	if m := predict(in, c.edits, memory{}); len(m.trailing) == 0 {
		c.compareFrame(m, c.send(in.frame(), true, &rewrite.Context{Key: in.key, Version: version}))
	}
}
