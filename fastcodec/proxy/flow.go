// flow and batch: the output of one direction of a Session, and the memory for it.

package proxy

import (
	"math"
	"sync"
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// flow is one direction of a Session.
type flow struct {
	left     int64  // remaining bytes of a frame that was decided on
	passed   uint32 // the size of the last frame that passed unread
	drop     bool   // those bytes aren't forwarded
	context  rewrite.Context
	*buffers // nil while there is no traffic

	held    atomic.Bool // by a Handler; it can be cleared at any time
	resumes bool        // the frame at the front was held, and has passed a part of the chain

	claim *claim // has reserved memory for the frame at the front; nil unless that is large
	tight bool   // the reservation exceeds the budget
	large bool   // the current frame is edited in the claim's memory
	made  int    // edited forms of the current frame
	dst   []byte // the last result of room, if large
	input int    // its argument

	// The most that large frames have needed so far.
	copies int     // buffers for the edits of one frame
	growth float64 // bytes that an edit has added, per byte
	added  int     // the same, in all
}

// buffers hold the output of a flow, except for that of large frames.
type buffers struct {
	out     []byte   // what was sent last, if it wasn't a part of the input
	scratch [][]byte // where frames are edited
}

var flowBuffers = sync.Pool{New: func() any { return new(buffers) }}

// between reports whether the other side has received only whole frames.
func (f *flow) between() bool { return f.left == 0 || f.drop }

// hold stops the flow until resume is called.
func (f *flow) hold(s *Session) (resume func()) {
	f.held.Store(true)
	return func() {
		if f.held.CompareAndSwap(true, false) {
			s.wake()
		}
	}
}

// begin prepares for edits of a frame of n bytes. Those of the previous frame become invalid.
func (f *flow) begin(n int) {
	if !f.resumes {
		f.made, f.large = 0, f.claim != nil && n > mediumBuffer
	}
}

// editedSize returns how much room the edited form of a large frame of n bytes gets.
func (f *flow) editedSize(n int) int {
	added := min(float64(n)*f.growth*17/16, 2*float64(f.added), math.MaxInt32/2)
	return frameBufferSize(sum(n, max(int(added), 4<<10)))
}

// needs returns the memory to reserve for edits of a large frame of n bytes.
func (f *flow) needs(n int) (total int) {
	for range max(f.copies, 1) {
		total = sum(total, f.editedSize(n))
		n = f.editedSize(n)
	}
	return total
}

// room returns an empty buffer to which an edited form of the current frame, now of n
// bytes, can be appended. Pass the result to keep before the next call.
func (f *flow) room(n int) []byte {
	if f.large {
		f.copies = max(f.copies, f.made+1)
		// Beyond the budget, leave it to append: most frames don't change.
		if f.dst, f.input = nil, n; !f.tight || f.added > 0 {
			f.dst = f.claim.buffer(f.editedSize(n))
		}
		return f.dst
	}
	if f.made == len(f.scratch) {
		f.scratch = append(f.scratch, nil)
	}
	return f.scratch[f.made][:0]
}

// keep returns out, which was appended to the result of room. It is valid until the frame
// has been sent. If it is empty, the room is free again.
func (f *flow) keep(out []byte) []byte {
	if !f.large {
		f.scratch[f.made] = out
		f.made += min(len(out), 1)
		return out
	}
	moved := !sameStart(out, f.dst)
	if moved || len(out) == 0 {
		f.claim.put(f.dst)
	}
	if f.dst = nil; len(out) == 0 {
		return nil
	}
	if moved {
		f.claim.adopt(out)
	}
	f.made++
	f.added = max(f.added, len(out)-f.input)
	f.growth = max(f.growth, float64(len(out)-f.input)/float64(f.input))
	return out
}

// rewind drops the edited forms of the current frame after the first n.
func (f *flow) rewind(n int) {
	if f.large {
		f.claim.putLast(f.made - n)
	}
	f.made = n
}

// trim returns the memory that a flow without traffic doesn't need.
func (f *flow) trim() {
	if f.buffers == nil {
		return
	}
	size := cap(f.out)
	for _, b := range f.scratch {
		size = max(size, cap(b))
	}
	if size <= 2*largeBuffer {
		flowBuffers.Put(f.buffers)
	}
	f.buffers = nil
}

// step is the result of fromClient and fromBroker.
type step struct {
	send  []byte // for the other side, valid until the next call for the same side
	own   bool   // send isn't a part of the input
	taken int    // bytes of the input that were used
	need  int    // missing bytes, as far as is known; 0 means to call again at once
	wait  bool   // don't call again before wake is called
	// answers says that takeAnswers has something for the client.
	answers bool
	err     error // ends the session, after send was sent
}

const (
	requestFixed  = 8 // key, version, correlation id
	responseFixed = 4 // correlation id
	// copyMost is the most input that is copied to be sent together with other bytes: up
	// to this size, a copy costs less than another write.
	copyMost = 16 << 10
	// sendMost is the size from which on output is sent before more is added.
	sendMost = 128 << 10
	// answersMost is how many bytes of answers may wait for their turn.
	answersMost = 256 << 10
)

// A batch collects the output of one call. While all frames pass unchanged, that is
// in[from:to], without a copy. From the first other byte on, it is out.
type batch struct {
	flow     *flow
	in       []byte
	from, to int
	out      []byte
	lent     bool // out is one frame in its own memory, and nothing can follow it
}

func newBatch(f *flow, in []byte) batch {
	if f.buffers == nil {
		f.buffers = flowBuffers.Get().(*buffers)
	}
	return batch{flow: f, in: in, out: f.out[:0]}
}

// rest returns the input that wasn't used yet.
func (b *batch) rest() []byte { return b.in[b.to:] }

// pass sends the next n bytes of the input as they are.
func (b *batch) pass(n int) {
	if len(b.out) > 0 {
		b.out = append(b.out, b.in[b.to:b.to+n]...)
		b.from += n
	}
	b.to += n
}

// fits reports whether n more bytes can pass now. If not, send the batch first: copying
// the bytes would cost more than another write.
func (b *batch) fits(n int) bool { return len(b.out) == 0 || n <= copyMost && !b.lent }

// skip drops the next n bytes of the input.
func (b *batch) skip(n int) {
	b.settle()
	b.to += n
	b.from = b.to
}

// joins reports whether the batch is short enough to be copied to out, so that other
// bytes can follow.
func (b *batch) joins() bool { return b.to-b.from <= copyMost && len(b.out) < sendMost && !b.lent }

// settle copies what passes to out.
func (b *batch) settle() {
	if b.to > b.from {
		b.out = append(b.out, b.in[b.from:b.to]...)
		b.from = b.to
	}
}

// insert sends p, which must stay valid until the next frame begins.
func (b *batch) insert(p []byte) {
	b.settle()
	if len(b.out) == 0 && len(p) > copyMost {
		b.out, b.lent = p, true
		return
	}
	b.out = append(b.out, p...)
}

func (b *batch) step(need int) step {
	if !b.lent {
		b.flow.out = b.out
	}
	if len(b.out) > 0 {
		return step{send: b.out, own: true, taken: b.to, need: need}
	}
	return step{send: b.in[b.from:b.to:b.to], taken: b.to, need: need}
}

// finish passes or drops the rest of a frame that was decided on, as far as it has
// arrived. It returns false if the call has to end here; need is then the number of
// missing bytes.
func (b *batch) finish() (ok bool, need int) {
	f := b.flow
	if f.left == 0 {
		return true, 0
	}
	n := int(min(f.left, int64(len(b.rest()))))
	switch {
	case f.drop:
		b.skip(n)
	case !b.fits(n):
		return false, 0
	default:
		b.pass(n)
	}
	if f.left -= int64(n); f.left > 0 {
		return false, 1
	}
	f.drop = false
	return true, 0
}
