//go:build (amd64 || arm64) && !kafkawiresafe && !race && !msan && !asan

package sockets

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

func rawRead(fd uintptr, p []byte) (int, error) {
	return result(unix.RawSyscall6(unix.SYS_RECVFROM, fd, uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), unix.MSG_DONTWAIT, 0, 0))
}

func rawSend(fd uintptr, p []byte, flags int) (int, error) {
	flags |= unix.MSG_NOSIGNAL | unix.MSG_DONTWAIT
	return result(unix.RawSyscall6(unix.SYS_SENDTO, fd, uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), uintptr(flags), 0, 0))
}

func rawSplice(from, to, n, flags int) (int, error) {
	flags |= unix.SPLICE_F_NONBLOCK
	return result(unix.RawSyscall6(unix.SYS_SPLICE, uintptr(from), 0, uintptr(to), 0, uintptr(n), uintptr(flags)))
}

func result(n, _ uintptr, errno unix.Errno) (int, error) {
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
