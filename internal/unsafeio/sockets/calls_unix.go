//go:build unix && !linux

package sockets

import "syscall"

// Read reads from a socket.
func (*Calls) Read(fd uintptr, p []byte) (int, error) { return syscall.Read(int(fd), p) }
