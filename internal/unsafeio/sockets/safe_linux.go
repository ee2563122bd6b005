//go:build !(amd64 || arm64) || kafkawiresafe || race || msan || asan

package sockets

func rawRead(fd uintptr, p []byte) (int, error) { return read(fd, p) }

func rawSend(fd uintptr, p []byte, flags int) (int, error) { return send(fd, p, flags) }

func rawSplice(from, to, n, flags int) (int, error) { return splice(from, to, n, flags) }
