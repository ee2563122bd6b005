// What only Linux offers, apart from splice.

package socket

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/kafkawire/kafkawire/internal/unsafeio/sockets"
)

// HungUp reports whether the peer has closed its side, even if bytes are left to read.
// known is false if conn isn't a socket.
func HungUp(conn net.Conn) (closed, known bool) {
	if wrapper, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = sockets.Unwrap(wrapper.NetConn())
	}
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return false, false
	}
	raw, err := socket.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) {
			n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
			closed = n > 0
		})
	}
	return closed, err == nil
}
