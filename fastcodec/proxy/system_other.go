//go:build !linux

// Other systems leave dropped buffers to the garbage collector, and copy all bytes.

package proxy

import "net"

func releasePages([]byte) {}

func hungUp(net.Conn) (closed, known bool) { return false, false }

// sender is never made here.
type sender struct{}

func (r *reader) forward(to net.Conn, p []byte) error { return r.write(to, p) }

func (r *reader) splices(net.Conn) bool { return r.sender != nil }

func (r *reader) splice(net.Conn, int64) (moved int64, readErr, writeErr error) { return 0, nil, nil }
