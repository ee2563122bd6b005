//go:build !(amd64 || arm64) || kafkawiresafe || race || msan || asan

package sockets

import "golang.org/x/sys/unix"

func rawRead(fd uintptr, p []byte) (int, error) { return unix.Read(int(fd), p) }

func rawSend(fd uintptr, p []byte, flags int) (int, error) {
	return unix.SendmsgN(int(fd), p, nil, nil, flags)
}

func rawSplice(from, to, n int) (int, error) { return splice(from, to, n) }
