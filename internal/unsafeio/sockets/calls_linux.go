package sockets

import (
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// The collector can't stop a goroutine during a raw call, so each moves only so many bytes.
	maxCopy   = 256 << 10
	maxSplice = 1 << 20 // pages, which aren't copied
	// maxStreak is how many bytes move without a wait before calls become ordinary, so that
	// the scheduler can preempt the goroutine.
	maxStreak = 2 << 20
)

// Calls makes the system calls of one goroutine. They return EAGAIN in place of waiting.
type Calls struct {
	Raw    bool // skip the scheduler
	streak int  // bytes since the last EAGAIN
}

func (c *Calls) raw() bool { return c.Raw && c.streak < maxStreak }

func (c *Calls) count(n int, err error) (int, error) {
	if err != nil {
		c.streak = 0
		return 0, err
	}
	c.streak = min(c.streak+n, maxStreak)
	return n, nil
}

// Read reads from a socket.
func (c *Calls) Read(fd uintptr, p []byte) (int, error) {
	if c.raw() {
		return c.count(rawRead(fd, p[:min(len(p), maxCopy)]))
	}
	return c.count(read(fd, p))
}

// Send writes the beginning of p to a socket.
func (c *Calls) Send(fd uintptr, p []byte, flags int) (int, error) {
	if c.raw() {
		return c.count(rawSend(fd, p[:min(len(p), maxCopy)], flags))
	}
	return c.count(send(fd, p, flags))
}

// Splice moves up to n bytes between a pipe and a socket. If Raw is set, the socket must be Nonblocking.
func (c *Calls) Splice(from, to, n int) (int, error) {
	if c.raw() {
		return c.count(rawSplice(from, to, min(n, maxSplice)))
	}
	return c.count(splice(from, to, n))
}

// read and send use package syscall, as package net does: only its Read and Write tell the race
// detector that bytes are written before they are read.
func read(fd uintptr, p []byte) (int, error) { return syscall.Read(int(fd), p) }

func send(fd uintptr, p []byte, flags int) (int, error) {
	if flags == 0 {
		return syscall.Write(int(fd), p)
	}
	return unix.SendmsgN(int(fd), p, nil, nil, flags|unix.MSG_NOSIGNAL)
}

func splice(from, to, n int) (int, error) {
	moved, err := unix.Splice(from, nil, to, nil, n, unix.SPLICE_F_NONBLOCK)
	return int(moved), err
}

// Nonblocking reports whether no call blocks on a descriptor.
func Nonblocking(fd uintptr) bool {
	flags, err := unix.FcntlInt(fd, unix.F_GETFL, 0)
	return err == nil && flags&unix.O_NONBLOCK != 0
}
