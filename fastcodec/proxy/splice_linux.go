// splice(2): bytes that pass unread stay in the kernel.

package proxy

import (
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// splicer moves bytes from one socket to another. Unlike io.Copy, it has a pipe only while
// bytes are in it, and tells which socket has failed.
type splicer struct {
	to          syscall.RawConn
	fill, drain func(fd uintptr) bool // the methods, bound once

	pipe *pipe
	want int // bytes to read at most
	have int // bytes in the pipe
	err  error
}

// splice moves up to n bytes to another connection, which is always the same. The reader
// must be empty. It moves less, without an error, if there is no pipe or a connection
// isn't plain TCP.
func (r *reader) splice(to net.Conn, n int64) (moved int64, readErr, writeErr error) {
	s := r.splicer
	if s == nil {
		socket, ok := to.(*net.TCPConn)
		if _, plain := r.conn.(*net.TCPConn); !ok || !plain || r.raw == nil {
			return 0, nil, nil
		}
		raw, err := socket.SyscallConn()
		if err != nil {
			return 0, nil, err
		}
		s = &splicer{to: raw}
		s.fill, s.drain, r.splicer = s.fillPipe, s.drainPipe, s
	}
	r.park()
	defer s.putPipe()
	for moved < n {
		s.want, s.err = int(min(n-moved, pipeSize)), nil
		if err := r.raw.Read(s.fill); err != nil {
			return moved, err, nil
		}
		if s.have == 0 {
			return moved, s.err, nil
		}
		moved += int64(s.have)
		if err := s.to.Write(s.drain); err != nil {
			return moved, nil, err
		}
		if s.err != nil {
			return moved, nil, s.err
		}
	}
	return moved, nil, nil
}

// fillPipe is called by RawConn.Read. false means that the socket has nothing.
func (s *splicer) fillPipe(fd uintptr) bool {
	if s.pipe == nil {
		if s.pipe = pipes.get(); s.pipe == nil {
			return true
		}
	}
	switch n, err := splice(int(fd), s.pipe[1], s.want); {
	case err == unix.EAGAIN:
		s.putPipe()
		return false
	case err == unix.EINVAL || err == unix.ENOSYS || err == unix.EPERM: // not in this sandbox
	case err != nil:
		s.err = os.NewSyscallError("splice", err)
	case n == 0:
		s.err = io.EOF
	default:
		s.have = n
	}
	return true
}

// drainPipe is called by RawConn.Write. false means that the socket is full.
func (s *splicer) drainPipe(fd uintptr) bool {
	for s.have > 0 {
		n, err := splice(s.pipe[0], int(fd), s.have)
		if err == unix.EAGAIN {
			return false
		}
		if err != nil {
			s.err = os.NewSyscallError("splice", err)
			break
		}
		s.have -= n
	}
	return true
}

func (s *splicer) putPipe() {
	if s.pipe != nil {
		pipes.put(s.pipe, s.have == 0)
		s.pipe, s.have = nil, 0
	}
}

func splice(from, to, n int) (int, error) {
	for {
		moved, err := unix.Splice(from, nil, to, nil, n, unix.SPLICE_F_NONBLOCK)
		if err != unix.EINTR {
			return int(moved), err
		}
	}
}

// pipe is the descriptors for reading and for writing.
type pipe [2]int

const pipeSize = 1 << 20 // the default of fs.pipe-max-size

// maxPipes returns how many pipes the process may have. They take at most a sixteenth of
// its descriptors.
var maxPipes = sync.OnceValue(func() int {
	var limit unix.Rlimit
	unix.Getrlimit(unix.RLIMIT_NOFILE, &limit)
	return int(min(64, limit.Cur/32))
})

// pipePool has the pipes of all Proxies, since they share the descriptors too.
type pipePool struct {
	mu       sync.Mutex
	open     int
	spares   []*pipe // oldest first
	stale    int     // spares that were already there at the last sweep
	sweeping bool
	refused  bool // by the system, since the last sweep
}

var pipes pipePool

// get returns an empty pipe, or nil if there is none.
func (p *pipePool) get() *pipe {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.spares) - 1; last >= 0 {
		x := p.spares[last]
		p.spares, p.stale = p.spares[:last], min(p.stale, last)
		return x
	}
	if p.refused || p.open >= maxPipes() {
		return nil
	}
	if !p.sweeping {
		p.sweeping = true
		time.AfterFunc(sweepEvery, p.sweep)
	}
	x := new(pipe)
	if p.refused = unix.Pipe2(x[:], unix.O_CLOEXEC|unix.O_NONBLOCK) != nil; p.refused {
		return nil
	}
	p.open++
	// A user above fs.pipe-user-pages-soft gets pipes of two pages. Copying is faster.
	unix.FcntlInt(uintptr(x[0]), unix.F_SETPIPE_SZ, pipeSize)
	size, _ := unix.FcntlInt(uintptr(x[0]), unix.F_GETPIPE_SZ, 0)
	if p.refused = size < mediumBuffer; p.refused {
		p.close(x)
		return nil
	}
	return x
}

// put takes a pipe back. It closes one that isn't empty, whose bytes would reach another client.
func (p *pipePool) put(x *pipe, empty bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if empty {
		p.spares = append(p.spares, x)
	} else {
		p.close(x)
	}
}

func (p *pipePool) close(x *pipe) {
	unix.Close(x[0])
	unix.Close(x[1])
	p.open--
}

// sweep closes the pipes that nobody has used since the last sweep.
func (p *pipePool) sweep() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, x := range p.spares[:p.stale] {
		p.close(x)
	}
	p.spares = slices.Delete(p.spares, 0, p.stale)
	p.stale, p.refused = len(p.spares), false
	if p.sweeping = p.open > 0; p.sweeping {
		time.AfterFunc(sweepEvery, p.sweep)
	}
}
