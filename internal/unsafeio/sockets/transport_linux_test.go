package sockets

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestPollOfAnEmptySocketDoesNotWait(t *testing.T) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, nonblocking := range []bool{true, false} {
		far, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer far.Close()
		near, err := l.AcceptTCP()
		if err != nil {
			t.Fatal(err)
		}
		defer near.Close()
		s := transportOf(near, false).(*tcpTransport)
		s.raw.Control(func(fd uintptr) { unix.SetNonblock(int(fd), nonblocking) })
		end := time.AfterFunc(10*time.Second, func() { far.Close() })
		defer end.Stop()
		if _, err := s.poll(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("nonblocking %t: %v", nonblocking, err)
		}
	}
}
