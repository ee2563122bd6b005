package sockets

import (
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// The collector can't stop a goroutine during a raw call, so each moves only so many bytes.
	maxCopy   = 256 << 10
	maxSplice = 1 << 20 // pages, which aren't copied
	// spliceGain is how many bytes are spliced in the time that one is copied.
	spliceGain = 8

	// While a goroutine runs, its thread doesn't poll the network. A streak yields after
	// yieldEvery bytes, about half a millisecond with TLS, so that an idle thread does.
	yieldEvery = 512 << 10
	// If no thread is idle, only the monitor polls. One ordinary call wakes it after maxStreak bytes.
	maxStreak = 8 << 20
)

// Calls makes the system calls of one goroutine. They return EAGAIN in place of waiting.
type Calls struct {
	Raw    bool // skip the scheduler
	streak int  // bytes since the last EAGAIN or ordinary call

	deferring bool // see DeferYields
	owesYield bool
}

func (c *Calls) raw() bool { return c.Raw && c.streak < maxStreak }

// count adds a call that took the time of copying n bytes to the streak.
func (c *Calls) count(n int, err error) {
	if err != nil {
		c.owesYield = false // the goroutine is about to wait
	}
	if err != nil || !c.raw() {
		c.streak = 0
		return
	}
	before := c.streak
	if c.streak += n; c.streak/yieldEvery > before/yieldEvery {
		c.owesYield = true
		c.yieldIfOwed()
	}
}

// DeferYields turns the deferring of a streak's yields on or off. Turning it off yields if one is due.
func (c *Calls) DeferYields(on bool) {
	c.deferring = on
	c.yieldIfOwed()
}

func (c *Calls) yieldIfOwed() {
	if c.owesYield && !c.deferring {
		c.owesYield = false
		runtime.Gosched()
	}
}

// Read reads from a socket.
func (c *Calls) Read(fd uintptr, p []byte) (n int, err error) {
	if c.raw() {
		n, err = rawRead(fd, p[:min(len(p), maxCopy)])
	} else {
		n, err = read(fd, p)
	}
	c.count(n, err)
	return max(n, 0), err
}

// Send writes the beginning of p to a socket.
func (c *Calls) Send(fd uintptr, p []byte, flags int) (n int, err error) {
	if c.raw() {
		n, err = rawSend(fd, p[:min(len(p), maxCopy)], flags)
	} else {
		n, err = send(fd, p, flags)
	}
	c.count(n, err)
	return max(n, 0), err
}

// Splice moves up to size bytes between a pipe and a socket. If Raw is set, the socket must be Nonblocking.
func (c *Calls) Splice(from, to, size, flags int) (n int, err error) {
	if c.raw() {
		n, err = rawSplice(from, to, min(size, maxSplice), flags)
	} else {
		n, err = splice(from, to, size, flags)
	}
	c.count(n/spliceGain, err)
	return max(n, 0), err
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

func splice(from, to, n, flags int) (int, error) {
	moved, err := unix.Splice(from, nil, to, nil, n, flags|unix.SPLICE_F_NONBLOCK)
	return int(moved), err
}

// Nonblocking reports whether no call blocks on a descriptor.
func Nonblocking(fd uintptr) bool {
	flags, err := unix.FcntlInt(fd, unix.F_GETFL, 0)
	return err == nil && flags&unix.O_NONBLOCK != 0
}
