// Frames that are shown only with Tap.Broken.

package tap

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/fallback"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// Bytes at a frame boundary are taken for a frame only within these limits. Text, TLS records and
// GSSAPI tokens exceed them. Vendors' API keys begin at 10,000.
const (
	maxKey       = 1 << 14
	maxVersion   = 1 << 10
	maxUnmatched = 16 << 20 // size of a response whose correlation id no request has
)

// hasHeader reports whether b begins with a size that may be held, and n bytes of that frame.
func (t *Tap) hasHeader(b []byte, n int) bool {
	n += fastcodec.SizePrefix
	return len(b) >= n && n <= frameEnd(b) && frameEnd(b) <= t.maxEnd()
}

// mayBeRequest reports whether b, which begins at a frame boundary, was meant as a request.
func (t *Tap) mayBeRequest(b []byte) bool {
	if t.tokens || !t.hasHeader(b, requestFixed) || t.client.unsure && !t.isOfClient(b) {
		return false
	}
	e := entry{head: binary.BigEndian.Uint64(b[fastcodec.SizePrefix:])}
	return e.key() == fastcodec.APIVersions || uint16(e.key()) < maxKey && -maxVersion < e.version() && e.version() < maxVersion
}

// mayBeResponse is like mayBeRequest for a response.
func (t *Tap) mayBeResponse(b []byte) bool {
	if !t.hasHeader(b, responseFixed) || t.inflight.len() > 0 && t.inflight.front().token {
		return false
	}
	return t.inflight.index(idAt(b)) >= 0 || t.broker.inStep && frameEnd(b) <= maxUnmatched
}

// belongs reports whether the header at the start of a search fits the connection: by the client id
// of a request, or the correlation id of a response.
func (t *Tap) belongs(s *side) bool {
	if s.search.moved {
		return false
	}
	if s == &t.broker {
		return t.mayBeResponse(s.b) && t.inflight.index(idAt(s.b)) >= 0
	}
	return t.mayBeRequest(s.b) && t.isOfClient(s.b)
}

// isOfClient reports whether b begins like a request with the client id of this connection.
func (t *Tap) isOfClient(b []byte) bool {
	key, version, _, id, _ := fastcodec.PeekRequest(b[fastcodec.SizePrefix:])
	return key.HasVersion(version) && !isZeros(b) && isText(id) && (!t.asked || string(id) == t.clientID)
}

// fillsSegment reports whether the bytes since the start or a gap are exactly one frame. That shows
// its boundaries even if it is malformed.
func (t *Tap) fillsSegment(s *side) bool {
	return len(s.b) >= fastcodec.SizePrefix && frameEnd(s.b) == len(s.b) && t.belongs(s)
}

// brokenRequest shows the client's first frame with its fault. It returns false if more of the
// frame can follow.
func (t *Tap) brokenRequest() bool {
	s := &t.client
	switch end := frameEnd(s.b); {
	case end <= len(s.b):
		t.showRequest(end, checkRequest(s.b[fastcodec.SizePrefix:end]))
	case s.gap:
		t.showRequest(end, io.ErrUnexpectedEOF)
	default:
		s.need = end
		return false
	}
	return true
}

// brokenResponse is like brokenRequest for the broker's first frame.
func (t *Tap) brokenResponse() bool {
	s := &t.broker
	end, id := frameEnd(s.b), idAt(s.b)
	cut := end > len(s.b)
	if cut && !s.gap {
		s.need = end
		return false
	}
	switch request := t.inflight.index(id); {
	case request >= 0 && cut:
		t.takeResponse(end, request, io.ErrUnexpectedEOF)
	case request >= 0:
		t.takeResponse(end, request, checkResponse(t.inflight.at(request), s.b[fastcodec.SizePrefix:end]))
	case s.inStep && t.inflight.len() > 0 && t.inflight.front().inStep:
		// Brokers answer in order and nothing is missing, so it is the oldest request's turn.
		want := t.inflight.front().correlation()
		t.takeResponse(end, 0, fmt.Errorf("wrong correlation id %d, want %d", id, want))
		t.lastID = want
	case cut:
		offset := s.offset()
		t.showUnmatched(s.takePayload(end), end, offset, io.ErrUnexpectedEOF)
	default:
		t.takeResponse(end, -1, nil)
	}
	return true
}

// showCut shows the frame that a gap or the end has cut. It returns false if there is none.
func (t *Tap) showCut(s *side) bool {
	if chains := s.search.chains; len(chains) > 0 && chains[0].frames == 0 && chains[0].right && t.belongs(s) {
		t.resume(s, &chains[0])
	}
	if s == &t.client {
		return s.synced && t.mayBeRequest(s.b) && t.brokenRequest()
	}
	return s.synced && t.mayBeResponse(s.b) && t.brokenResponse()
}

func checkRequest(payload []byte) error {
	h, body, err := fastcodec.ParseRequest(payload)
	if err != nil {
		return err
	}
	return checkBody(h.Key(), false, h.Version(), body)
}

func checkResponse(e *entry, payload []byte) error {
	_, body, err := fastcodec.ParseResponse(payload, e.key(), e.version())
	if err != nil {
		return err
	}
	return checkBody(e.key(), true, fallback.BodyVersion(e.key(), e.version(), body), body)
}

// checkBody returns the fault in a body. An unknown API or version has none that could be found.
func checkBody(key fastcodec.APIKey, response bool, version int16, body []byte) error {
	if !key.HasVersion(version) {
		return nil
	}
	m, err := layout.For(key, response, version)
	if err == nil {
		_, err = m.Walk(body, nil)
	}
	return err
}
