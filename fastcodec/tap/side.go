// The bytes of each direction that wait to be shown.

package tap

import (
	"encoding/binary"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// side is one direction of the connection.
type side struct {
	backlog
	need    int  // bytes that the backlog must have before it is worth a look
	skip    int  // bytes to skip: the rest of a frame that isn't shown
	synced  bool // the backlog begins with a frame; if not, search looks for one
	search  search
	skipped int64 // in total
	passed  int64 // bytes up to the end of the backlog, with the missing ones
	// inStep says that nothing was skipped since the last request that gets a response, or since
	// the last response, which has found its request.
	inStep bool
	// unsure says that a search has found the boundaries, and no frame has ended with a segment since.
	unsure bool

	gap     bool   // bytes are missing after the backlog
	missing int    // how many, or 0 if that isn't known
	told    int64  // how many at least
	after   []byte // what follows them
}

// add takes a segment.
func (s *side) add(segment []byte) {
	n := min(s.skip, len(segment))
	s.skip -= n
	s.passed += int64(len(segment))
	s.skipped += int64(n)
	s.backlog.add(segment[n:])
}

// offset returns the number of bytes before the backlog.
func (s *side) offset() int64 { return s.passed - int64(len(s.b)) }

// lose notes that bytes are missing after the backlog.
func (s *side) lose(n int) {
	if !s.synced {
		s.need = 0 // the search has to end
	}
	n = max(n, 0)
	if !s.gap {
		s.gap, s.missing = true, n
	} else if s.missing > 0 && n > 0 {
		s.missing += n
	} else {
		s.missing = 0
	}
	s.told += int64(n)
	s.skipped += int64(n)
}

// discard skips the first n bytes of the backlog.
func (s *side) discard(n int) {
	s.take(n)
	s.inStep = s.inStep && n == 0
	s.skipped += int64(n)
}

// takeFrame takes the first frame, which ends at end.
func (s *side) takeFrame(end int) []byte {
	s.need = 0
	return s.take(end)
}

// takePayload takes what is there of the first frame, which ends at end, and returns its payload.
// The rest of the frame will be skipped.
func (s *side) takePayload(end int) []byte {
	n := min(end, len(s.b))
	s.skip, s.unsure = end-n, s.unsure && end != len(s.b)
	return s.takeFrame(n)[fastcodec.SizePrefix:]
}

// ready reports whether the backlog is worth a look.
func (s *side) ready() bool { return len(s.b) > 0 && len(s.b) >= s.need }

// skipFrame skips the first frame, which ends at end. The rest of it may follow.
func (s *side) skipFrame(end int) {
	n := min(end, len(s.b))
	s.skip, s.need = end-n, 0
	s.discard(n)
}

// early holds responses that were passed in before their requests: whole frames in a row.
type early struct {
	backlog
	n       int
	offsets []int64 // the last n are those of the frames
}

// push moves the first frame of s, which is whole, to the end.
func (e *early) push(s *side) {
	if gone := len(e.offsets) - e.n; gone >= e.n {
		e.offsets = append(e.offsets[:0], e.offsets[gone:]...)
	}
	e.offsets = append(e.offsets, s.offset())
	e.append(s.takeFrame(frameEnd(s.b)))
	e.n++
}

// pop removes the oldest frame and returns its payload and offset.
func (e *early) pop() (payload []byte, offset int64) {
	offset = e.offsets[len(e.offsets)-e.n]
	e.n--
	payload, e.b = cutFrame(e.b)
	return payload, offset
}

// frameEnd returns where the frame at the start of b ends, by its size prefix.
func frameEnd(b []byte) int { return fastcodec.SizePrefix + int(binary.BigEndian.Uint32(b)) }

// cutFrame splits frames that are known to be whole.
func cutFrame(b []byte) (payload, rest []byte) {
	end := frameEnd(b)
	return b[fastcodec.SizePrefix:end:end], b[end:]
}
