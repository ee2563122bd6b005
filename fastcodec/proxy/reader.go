// reader: the buffered input from one side of a connection.

package proxy

import (
	"io"
	"net"
	"syscall"
)

// reader reads a connection. It has a buffer only while there are bytes in it. A frame
// that exceeds the read buffer gets a buffer of its own from the claim. A reader is for one
// goroutine.
type reader struct {
	conn  net.Conn
	flow  *flow // that gets the bytes
	claim claim

	raw   syscall.RawConn // nil if readiness can't be asked for
	ready func(fd uintptr) bool
	n     int // the result of ready
	err   error
	full  bool // the last read filled the buffer
	peek  bool // the last frame was large: read only the head of the next one

	buf      []byte
	from, to int  // what was read and not taken
	size     int  // what fill waits for, from buf[from] on
	claimed  bool // buf is the claim's
	advance  int  // bytes that were reserved for the beginning of a frame
	proven   int  // the largest frame that has arrived

	sender *sender // nil until needed
}

const (
	// peekSize is how much is read past a large frame. If the next one is large too,
	// its body then goes straight to its own buffer or through a pipe.
	peekSize = 512
	// trust is how many times larger a frame may claim to be than what its connection
	// has delivered, and still get all its memory at once.
	trust = 16
)

func (r *reader) init(conn net.Conn, f *flow) {
	r.conn, r.flow = conn, f
	if sc, ok := conn.(syscall.Conn); ok && readsReady {
		if raw, err := sc.SyscallConn(); err == nil {
			r.raw, r.ready = raw, r.readReady
		}
	}
}

// bytes returns what was read and not taken. It is valid until the next fill or take.
func (r *reader) bytes() []byte { return r.buf[r.from:r.to:r.to] }

// take drops n bytes from the front.
func (r *reader) take(n int) {
	if r.from += n; r.from == r.to {
		r.from, r.to = 0, 0
	}
	if have := r.to - r.from; r.claimed && n > 0 && have <= peekSize {
		r.proven, r.peek = max(r.proven, n), n > largeBuffer
		r.replace(readBuffer(have))
	}
}

// settle returns the memory of a large frame, except for the input that wasn't taken and
// for output, which may be nil.
func (r *reader) settle(output []byte) {
	if r.flow.claim == nil {
		return
	}
	r.claim.keepOnly(r.buf, output)
	if !r.claimed && output == nil {
		r.flow.claim = nil
	}
}

// fill waits until need more bytes are there, and reads those that follow them, too.
func (r *reader) fill(need int) error {
	for r.size = sum(r.to-r.from, need); r.to-r.from < r.size; {
		if !r.room() {
			return net.ErrClosed
		}
		if r.raw == nil {
			r.readBlocking()
		} else if err := r.raw.Read(r.ready); err != nil {
			return err
		}
		if r.err == nil && r.n == 0 {
			r.err = io.EOF
		}
		if r.err != nil {
			return r.err
		}
		r.to += r.n
		if r.peek = false; r.claimed {
			r.claim.progress(r.n)
			r.claim.arriving.Store(r.to-r.from < r.size)
		}
	}
	return nil
}

// room makes room for more bytes. It returns false if the connection ends before there is
// memory for them.
func (r *reader) room() bool {
	have := r.to - r.from
	if have == 0 {
		return true
	}
	proven := max(have, r.proven)
	trusted := proven >= mediumBuffer && r.size/trust <= proven
	if !r.claimed && r.size > len(r.buf) && (r.size <= largeBuffer || !trusted) {
		r.enlarge()
	}
	switch {
	case r.size <= len(r.buf) || !trusted && have < len(r.buf):
		if r.from > 0 && (len(r.buf)-r.from < r.size || r.from > len(r.buf)/2) {
			r.from, r.to = 0, copy(r.buf, r.bytes())
		}
		return true
	case trusted:
		return r.hold(sum(r.size, peekSize))
	}
	return r.hold(4 * have)
}

// hold moves the beginning of a large frame to a buffer of the claim for n bytes. While
// that is only a part of the frame, it tries to reserve no more, so that a false size
// keeps nobody waiting.
func (r *reader) hold(n int) bool {
	switch n = frameBufferSize(n); {
	case r.flow.claim != nil:
	case n < r.size && r.claim.tryGrow(n):
		r.advance += n
	default:
		all := sum(frameBufferSize(sum(r.size, peekSize)), r.flow.needs(r.size))
		if !r.claim.grow(all - r.advance) {
			return false
		}
		r.advance, r.flow.claim = 0, &r.claim
		r.flow.tight = !r.claim.memory.fits(all, 0)
	}
	r.replace(r.claim.buffer(n)[:n])
	r.claimed = true
	r.claim.arriving.Store(true)
	return true
}

// enlarge changes to a large read buffer if there is one, and else to one that suits the frame.
func (r *reader) enlarge() {
	if len(r.buf) == largeBuffer {
		return
	}
	if b := r.claim.largeReadBuffer(); b != nil {
		r.replace(b)
	} else if n := min(max(r.size, smallBuffer), mediumBuffer); n > len(r.buf) {
		r.replace(readBuffer(n))
	}
}

// space returns where to read to.
func (r *reader) space() []byte {
	if r.claimed || r.peek {
		return r.buf[r.to:min(len(r.buf), sum(r.size, r.from+peekSize))]
	}
	return r.buf[r.to:]
}

// readBlocking reads a connection that can't be asked whether it has bytes. It waits with
// a small buffer, unless the last one was filled.
func (r *reader) readBlocking() {
	if r.from == r.to {
		r.flow.trim()
		if r.free(); r.full {
			r.enlarge()
		} else {
			r.replace(readBuffer(smallBuffer))
		}
	}
	r.n, r.err = r.conn.Read(r.space())
	if r.full = r.to+r.n == len(r.buf); r.n > 0 {
		r.err = nil
	}
}

// readReady is called by RawConn.Read: first at once, then whenever the socket has
// something. false means that it has nothing.
func (r *reader) readReady(fd uintptr) bool {
	if !r.claimed {
		r.enlarge()
	}
	r.n, r.err = readSocket(fd, r.space())
	if r.err != errDry {
		return true
	}
	r.n, r.err = 0, nil
	r.park()
	return false
}

// readAhead reads once, as far as that needs no memory of the claim.
func (r *reader) readAhead() error {
	if !r.claimed {
		r.enlarge()
	}
	if len(r.space()) == 0 {
		return nil
	}
	n, err := r.conn.Read(r.space())
	r.to += n
	return err
}

// write writes p in pieces, so that the progress of a large frame shows.
func (r *reader) write(to net.Conn, p []byte) error {
	for len(p) > 0 {
		n, err := to.Write(p[:min(len(p), largeBuffer)])
		if err != nil {
			return err
		}
		if p = p[n:]; r.flow.claim != nil {
			r.claim.progress(n)
		}
	}
	return nil
}

// replace moves the bytes to another buffer, and returns the old one to its pool.
func (r *reader) replace(b []byte) {
	n := copy(b, r.bytes())
	if r.claimed {
		r.claim.put(r.buf)
	} else {
		r.claim.putReadBuffer(r.buf)
	}
	r.buf, r.from, r.to, r.claimed = b, 0, n, false
}

// park returns the buffers to their pools while there is nothing to read. A few remaining
// bytes move to a smaller one.
func (r *reader) park() {
	r.flow.trim()
	if have := r.to - r.from; have == 0 {
		r.free()
	} else if !r.claimed && have < min(len(r.buf)/16, smallBuffer) {
		r.replace(readBuffer(have + 1))
	}
}

// free returns all memory.
func (r *reader) free() {
	r.replace(nil)
	r.settle(nil)
	if r.advance > 0 {
		r.claim.release(r.advance)
		r.advance = 0
	}
}
