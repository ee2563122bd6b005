// What tells frames from other bytes, and search, which finds the next one after a gap.

package tap

import (
	"encoding/binary"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/fallback"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// guess says whether bytes begin with a frame.
type guess uint8

const (
	noFrame guess = iota
	partly        // perhaps; more bytes are needed to tell
	likely        // yes, unless it is by chance
	surely
)

const (
	requestFixed  = 8 // key, version, correlation id
	responseFixed = 4 // correlation id
	// frameFixed is the size of what all requests begin with, up to the length of the client id.
	frameFixed = fastcodec.SizePrefix + requestFixed + 2
	// maxToken is the size of the largest SASL token: brokers' sasl.server.max.receive.size.
	maxToken = 512 << 10
	// sizeMost is the largest size of a frame that is believed.
	sizeMost = 1 << 30
	// trailingMost is how many trailing bytes a frame may have that a search finds.
	trailingMost = 16
	// To find a frame, bytes are read again and again. So that hostile bytes take a time that is
	// proportional to their number, budgetPerByte bytes may be read for each that was passed
	// in, and budgetFree more. Frames up to budgetSmall are read in any case, and so are the
	// last budgetTail bytes.
	budgetPerByte = 16
	budgetFree    = 1 << 20
	budgetSmall   = 256
	budgetTail    = 4 << 10
)

// afford charges a payload to the budget, and reports whether it may be read. That includes its header,
// whose tagged fields can fill all of it.
func (t *Tap) afford(payload []byte) bool {
	if t.budget <= -budgetFree && len(payload) > budgetSmall {
		return false
	}
	t.budget = max(t.budget-int64(len(payload)), -budgetFree)
	return true
}

// read returns the number of trailing bytes of a body, or -1 if it can't be read.
func read(key fastcodec.APIKey, response bool, version int16, body []byte) int {
	m, err := layout.For(key, response, version)
	if err != nil {
		return -1
	}
	end, err := m.Check(body)
	if err != nil {
		return -1
	}
	return len(body) - end
}

// requestAt guesses whether b begins with a request. end is where the request ends, or how
// many bytes are needed to know.
func (t *Tap) requestAt(b []byte) (end int, g guess) {
	if len(b) < frameFixed {
		return frameFixed, partly
	}
	size := binary.BigEndian.Uint32(b)
	if size < requestFixed+2 || size > sizeMost {
		return 0, noFrame
	}
	end = fastcodec.SizePrefix + int(size)
	payload := b[fastcodec.SizePrefix:min(end, len(b))]
	key, version, _, id, _ := fastcodec.PeekRequest(payload)
	known := key.HasVersion(version)
	if !known && !t.asked && key != fastcodec.APIVersions {
		return 0, noFrame
	}
	n := int(int16(binary.BigEndian.Uint16(payload[requestFixed:])))
	if !known && !t.client.synced && n > lookMost {
		return 0, noFrame // at each byte, text resembles a request of an unknown API with a client id of 8 KiB or more
	}
	if key != fastcodec.ControlledShutdown && frameFixed+n > len(b) {
		if frameFixed+n > end {
			return 0, noFrame
		}
		return frameFixed + n, partly
	}
	if !known && !isText(id) && !(t.asked && string(id) == t.clientID) {
		return 0, noFrame
	}
	if len(b) < end {
		return end, partly
	}
	if _, readsHeader := key.RequestHeaderVersion(version); readsHeader && !t.afford(payload) {
		return 0, noFrame
	}
	_, body, err := fastcodec.ParseRequest(payload)
	if err != nil {
		return 0, noFrame
	}
	if !known && key == fastcodec.APIVersions {
		return end, surely // clients begin with a version that the broker may not know, either
	}
	if !known {
		return end, likely
	}
	switch trailing := read(key, false, version, body); {
	case trailing < 0 || trailing > trailingMost && !t.client.synced:
		return 0, noFrame
	case trailing > 0 || !isText(id):
		return end, likely
	}
	return end, surely
}

// isText reports whether a client id looks like one.
func isText(id []byte) bool {
	for _, c := range id {
		if c < ' ' {
			return false
		}
	}
	return len(id) > 0
}

// tokenAt is like requestAt for a SASL token without a header.
func tokenAt(b []byte) (end int, g guess) {
	if len(b) < fastcodec.SizePrefix {
		return fastcodec.SizePrefix, partly
	}
	size := binary.BigEndian.Uint32(b)
	if size > maxToken {
		return 0, noFrame
	}
	if end = fastcodec.SizePrefix + int(size); len(b) < end {
		return end, partly
	}
	return end, likely
}

// responseAt is like requestAt for a response. c is the chain that it continues, or nil if the
// broker's side is synced. request is the index in inflight of the request that it answers, or
// -1.
func (t *Tap) responseAt(b []byte, c *chain) (end int, g guess, request int) {
	if len(b) < fastcodec.SizePrefix {
		return fastcodec.SizePrefix, partly, -1
	}
	size, least := binary.BigEndian.Uint32(b), responseFixed
	isToken := c == nil && t.inflight.len() > 0 && t.inflight.front().token
	if isToken {
		least = 0
	}
	if size < uint32(least) || size > sizeMost {
		return 0, noFrame, -1
	}
	if len(b) < fastcodec.SizePrefix+least {
		return fastcodec.SizePrefix + least, partly, -1
	}
	if !isToken && !t.continues(c, idAt(b)) {
		return 0, noFrame, -1
	}
	end = fastcodec.SizePrefix + int(size)
	if len(b) < end {
		return end, partly, -1
	}
	payload := b[fastcodec.SizePrefix:end]
	id, tries := idAt(b), 0
	for i := 0; i < t.inflight.len() && tries < triesMost; i++ {
		if e := t.inflight.at(i); !e.token && e.correlation() == id {
			switch trailing := t.trailing(e, payload); {
			case trailing == 0:
				return end, surely, i
			case trailing >= 0 && (trailing <= trailingMost || c == nil):
				return end, likely, i
			}
			tries++
		}
	}
	if isToken {
		return end, likely, 0
	}
	return end, likely, -1
}

// triesMost is how many requests with the same correlation id are compared with a response.
const triesMost = 4

// trailing returns the number of trailing bytes of the response to a request, or -1 if payload
// can't be that. Both have the same correlation id.
func (t *Tap) trailing(e *entry, payload []byte) int {
	if !t.afford(payload) {
		return -1
	}
	key, version := e.key(), e.version()
	_, body, err := fastcodec.ParseResponse(payload, key, version)
	if err != nil {
		return -1
	}
	if version = fallback.BodyVersion(key, version, body); !key.HasVersion(version) {
		return len(body) // nobody can tell
	}
	return read(key, true, version, body)
}

// continues reports whether a response with a correlation id can be the next of a chain, or of
// the broker's side if c is nil.
func (t *Tap) continues(c *chain, id int32) bool {
	n := t.inflight.len()
	switch {
	case c == nil:
		return n > 0 && id == t.inflight.front().correlation() || follows(id, t.lastID)
	case c.frames > 0:
		return follows(id, c.lastID)
	case n == 0:
		return id >= 0
	}
	return uint32(id-t.inflight.front().correlation()+near) <= 2*near || uint32(id-t.inflight.at(n-1).correlation()+near) <= 2*near
}

// near is how much the correlation ids of two responses in a row differ at most. Clients count
// their requests, some of them those of all their connections together.
const near = 1 << 12

// follows reports whether a response with the correlation id can come after one with the id
// last. Requests can be sent in a slightly different order than they were counted in.
func follows(id, last int32) bool { return id != last && uint32(id-last+near/256) <= near }

// idAt returns the correlation id of a response, or 0 if it has none.
func idAt(frame []byte) int32 {
	id, _ := fastcodec.PeekCorrelationID(frame[fastcodec.SizePrefix:])
	return id
}

// search looks for a position where a frame begins. It follows the sizes of frames from each
// position that could be one, until so many follow each other that it can't be by chance.
type search struct {
	tried  int     // no frame begins before this offset of the backlog, except those of chains
	chains []chain // by their start
	moved  bool    // the first bytes of the search were skipped
}

// chain is a position where frames may begin that follow each other.
type chain struct {
	start  int
	next   int // the end of the last whole frame
	frames int
	need   int   // bytes of the backlog that are needed to go on
	right  bool  // the beginning of the next frame looks right
	wait   bool  // so much that others in it aren't looked for
	lastID int32 // the correlation id of the last response
}

const (
	// chainsMost is how many chains are followed at a time.
	chainsMost = 64
	// chainEnough is how many frames of a chain can't be there by chance.
	chainEnough = 3
	// doubtMost is the end of the largest frame whose beginning needn't look right.
	doubtMost = 256 << 10
	// waitMost is the end of the largest frame to wait for, if its beginning looks right.
	waitMost = 64 << 10
)

// find skips the bytes before the next frame. It returns false if it hasn't found one yet.
func (t *Tap) find(s *side) bool {
	if t.Broken && t.fillsSegment(s) {
		return t.resume(s, &chain{})
	}
	f, right, wait := &s.search, false, false // right: an earlier chain looks so
	for i := 0; i < len(f.chains) && !wait; i++ {
		c := &f.chains[i]
		if len(s.b) >= c.need {
			switch t.follow(s, c) {
			case surely:
				return t.resume(s, c)
			case noFrame:
				f.chains = slices.Delete(f.chains, i, i+1)
				i--
				continue
			}
		}
		right = right || c.right && !s.gap
		wait = c.wait && !s.gap
	}
	least := frameFixed
	if s == &t.broker {
		least = fastcodec.SizePrefix + responseFixed
	}
	for ; !wait && len(s.b)-f.tried >= least; f.tried++ {
		if t.budget--; t.budget < 0 && right {
			break // the rest of the budget is for reading that frame
		}
		if skip := len(s.b) - budgetTail; t.budget < -budgetFree && skip > f.tried {
			s.discard(skip)
			*f = search{moved: true}
		}
		c := chain{start: f.tried, next: f.tried}
		switch t.follow(s, &c) {
		case surely:
			return t.resume(s, &c)
		case partly:
			f.add(c)
			right = right || c.right && !s.gap
			wait = c.wait && !s.gap
		}
	}
	first := f.tried
	if len(f.chains) > 0 {
		first = f.chains[0].start
	}
	s.discard(first)
	f.forget(first)
	s.need = len(s.b) + 1
	return false
}

// resume ends a search at the start of a chain.
func (t *Tap) resume(s *side, c *chain) bool {
	s.discard(c.start)
	s.need, s.synced, s.unsure, s.search = 0, true, true, search{}
	if s == &t.broker {
		t.lastID = idAt(s.b) - 1
	}
	return true
}

// salvage accepts frames that were probably found, when none can follow to confirm them. It reports
// whether there are requests to show now.
func (t *Tap) salvage(s *side) bool {
	for _, c := range s.search.chains {
		switch first := c.start == 0 && !s.search.moved; {
		case c.frames == 0 || !first && !(t.ended && c.next == len(s.b)):
		case s == &t.broker:
			s.discard(c.start)
			for range c.frames {
				t.early.push(s)
			}
			s.search = search{}
			return false
		case !isZeros(s.b[c.start:]):
			return t.resume(s, &c)
		}
	}
	return false
}

// isZeros reports whether a request is Produce v0, which any run of zeros resembles.
func isZeros(frame []byte) bool { return binary.BigEndian.Uint32(frame[fastcodec.SizePrefix:]) == 0 }

// follow follows a chain as far as the bytes reach.
func (t *Tap) follow(s *side, c *chain) guess {
	for {
		b, end, g := s.b[c.next:], 0, noFrame
		if s == &t.client {
			end, g = t.requestAt(b)
		} else {
			end, g, _ = t.responseAt(b, c)
		}
		switch {
		case end > t.maxEnd():
			return noFrame
		case g == partly:
			c.right = t.looksRight(s, b, end)
			if end > doubtMost && !c.right {
				return noFrame
			}
			c.need, c.wait = c.next+end, c.right && end <= waitMost
			if c.right && len(b) < lookMost {
				c.need = min(c.need, c.next+lookMost) // look again when there is more of it
			}
			return partly
		case g != likely:
			return g
		}
		if s == &t.broker {
			c.lastID = idAt(b)
		}
		c.next += end
		if c.frames++; c.frames == chainEnough {
			return surely
		}
	}
}

// lookMost is how many bytes of a frame decide whether it looks right.
const lookMost = 256

// looksRight reports whether the beginning of the first frame in b, which ends at end, can be
// read as a request, or as the response to the oldest one.
func (t *Tap) looksRight(s *side, b []byte, end int) bool {
	if len(b) < fastcodec.SizePrefix+responseFixed {
		return false
	}
	payload := b[fastcodec.SizePrefix:min(len(b), lookMost)]
	var key fastcodec.APIKey
	var version int16
	var body []byte
	var err error
	if s == &t.client {
		var id []byte
		key, version, _, id, _ = fastcodec.PeekRequest(payload)
		if !s.synced && !isText(id) {
			return false
		}
		_, body, err = fastcodec.ParseRequest(payload)
	} else if t.inflight.len() > 0 && t.inflight.front().correlation() == idAt(b) {
		key, version = t.inflight.front().key(), t.inflight.front().version()
		_, body, err = fastcodec.ParseResponse(payload, key, version)
	} else {
		return false
	}
	if err != nil {
		return false
	}
	m, err := layout.For(key, s == &t.broker, version)
	if err != nil {
		return true // nobody can tell
	}
	_, cut, err := m.WalkCut(body, end-fastcodec.SizePrefix-(len(payload)-len(body)), nil)
	return err == nil && cut != nil
}

// add adds a chain. If there are too many, the one that needs most bytes goes, but none that
// looks right, and not the first: what follows a gap is often a frame.
func (f *search) add(c chain) {
	f.chains = append(f.chains, c)
	if len(f.chains) <= chainsMost {
		return
	}
	last := 1
	for i, c := range f.chains {
		if i > 0 && !c.right && (f.chains[last].right || c.need > f.chains[last].need) {
			last = i
		}
	}
	f.chains = slices.Delete(f.chains, last, last+1)
}

// forget moves all offsets, since the first n bytes were skipped.
func (f *search) forget(n int) {
	f.tried -= n
	f.moved = f.moved || n > 0
	for i := range f.chains {
		c := &f.chains[i]
		c.start, c.next, c.need = c.start-n, c.next-n, c.need-n
	}
}

// recall ends the search of the broker's side if e is a request whose response was found.
func (t *Tap) recall(e *entry) {
	s := &t.broker
	s.need = 0
	for i := 0; i < len(s.search.chains); i++ {
		c := &s.search.chains[i]
		if c.frames > 0 && !t.continues(&chain{}, idAt(s.b[c.start:])) {
			s.search.chains = slices.Delete(s.search.chains, i, i+1)
			i--
			continue
		}
		c.need = 0 // what looks right depends on the requests
		for b := s.b[c.start:c.next]; len(b) > 0; {
			payload, rest := cutFrame(b)
			if idAt(b) == e.correlation() && t.trailing(e, payload) == 0 {
				t.resume(s, c)
				return
			}
			b = rest
		}
	}
}
