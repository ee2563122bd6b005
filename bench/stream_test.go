package main

// How the tuned server and the relay with kmsg read and write.

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"io"
	"math/bits"
	"net"
	"sync"
)

// A stream handles frames inside a bufio.Reader of 64 KiB, and larger ones in a pooled buffer.
// It collects its output, and sends it before it reads the socket again.
type stream struct {
	to       io.Writer
	sendFrom int  // output of this size is sent at once
	splices  bool // the kernel forwards large frames that pass

	from    net.Conn // the socket
	secure  bool     // TLS lies between from and in
	in      *bufio.Reader
	out     *[]byte
	passing []byte // frames in the buffer of in that follow out unchanged
}

// All connections share these pools, so their buffers stay in the cache.
var (
	outputs     = sync.Pool{New: func() any { return new([]byte) }}
	largeFrames [32]sync.Pool // by power of two
)

// readFrom sets the stream's input. It returns the connection above TLS, if config isn't nil.
func (s *stream) readFrom(socket net.Conn, config *tls.Config) net.Conn {
	return s.readThrough(socket, func(below net.Conn) net.Conn { return secured(below, config) })
}

// readThrough sets the stream's input to what layer makes of the socket, and returns that.
func (s *stream) readThrough(socket net.Conn, layer func(below net.Conn) net.Conn) net.Conn {
	conn := layer(&flushingConn{socket, s})
	_, s.secure = conn.(*tls.Conn)
	s.from, s.in = socket, bufio.NewReaderSize(conn, 64<<10)
	return conn
}

// A flushingConn sends the output of a stream before each read. It lies below TLS, so
// the records that arrived together lead to one write.
type flushingConn struct {
	net.Conn
	stream *stream
}

func (c *flushingConn) Read(p []byte) (int, error) {
	if err := c.stream.flush(); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// head returns the start of the next frame, which has its header, and the size of the frame.
func (s *stream) head() (head []byte, size int, err error) {
	if head, err = s.peek(4); err != nil {
		return nil, 0, err
	}
	size = 4 + int(binary.BigEndian.Uint32(head))
	head, err = s.peek(min(size, 512))
	return head, size, err
}

func (s *stream) peek(n int) ([]byte, error) {
	if n > s.in.Buffered() { // Peek will overwrite the frames that are passing
		if err := s.settle(); err != nil {
			return nil, err
		}
	}
	return s.in.Peek(n)
}

// replace takes the next frame, and sends what edit appends to out in its place.
func (s *stream) replace(size int, edit func(out, frame []byte) ([]byte, error)) error {
	if err := s.settle(); err != nil {
		return err
	}
	return s.withFrame(size, func(frame []byte) error {
		out, err := edit(s.output(), frame)
		if err != nil {
			return err
		}
		return s.collect(out)
	})
}

// pass sends the next frame unchanged.
func (s *stream) pass(size int) error {
	if size > s.in.Size() {
		return s.passLarge(size)
	}
	frame, err := s.peek(size)
	if err != nil {
		return err
	}
	if len(s.passing) > 0 {
		frame = s.passing[:len(s.passing)+size]
	}
	s.passing = frame
	_, err = s.in.Discard(size)
	return err
}

func (s *stream) passLarge(size int) error {
	if err := s.settle(); err != nil {
		return err
	}
	if !s.splices {
		return s.withFrame(size, s.write)
	}
	buffered := s.in.Buffered()
	if err := s.withFrame(buffered, s.write); err != nil {
		return err
	}
	_, err := io.CopyN(s.to, s.from, int64(size-buffered))
	return err
}

// withFrame calls use with the next size bytes.
func (s *stream) withFrame(size int, use func([]byte) error) error {
	if size <= s.in.Size() {
		frame, err := s.in.Peek(size)
		if err != nil {
			return err
		}
		s.in.Discard(size)
		return use(frame)
	}
	class := bits.Len(uint(size))
	buffer, ok := largeFrames[class].Get().(*[]byte)
	if !ok {
		buffer = new(make([]byte, 1<<class))
	}
	defer largeFrames[class].Put(buffer)
	frame := (*buffer)[:size]
	if _, err := io.ReadFull(s.in, frame); err != nil {
		return err
	}
	return use(frame)
}

// settle sends the frames that are passing. Above TLS it copies them to the output, since
// more records may have arrived.
func (s *stream) settle() error {
	frames := s.passing
	s.passing = nil
	switch {
	case len(frames) == 0:
		return nil
	case s.secure:
		return s.collect(append(s.output(), frames...))
	}
	return s.write(frames)
}

// output returns the buffer to append to. The caller passes the result to collect.
func (s *stream) output() []byte {
	if s.out == nil {
		s.out = outputs.Get().(*[]byte)
	}
	return *s.out
}

func (s *stream) collect(out []byte) error {
	*s.out = out
	if len(out) < s.sendFrom {
		return nil
	}
	return s.flush()
}

// write sends the output, and then p.
func (s *stream) write(p []byte) error {
	if err := s.flush(); err != nil {
		return err
	}
	_, err := s.to.Write(p)
	return err
}

func (s *stream) flush() error {
	if s.out == nil {
		return nil
	}
	_, err := s.to.Write(*s.out)
	*s.out = (*s.out)[:0]
	outputs.Put(s.out)
	s.out = nil
	return err
}
