package socket

import (
	"net"
	"testing"
	"time"
)

func TestReadyTellsAnEmptyOrFullSocket(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	far, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	if Ready(far, false) || !Ready(near, true) {
		t.Error("a new connection has bytes, or no room")
	}
	for block := make([]byte, 1<<20); Ready(near, true); {
		near.SetWriteDeadline(time.Now().Add(50 * time.Millisecond))
		near.Write(block)
	}
	if _, err := far.Read(make([]byte, 1)); err != nil || !Ready(far, false) {
		t.Errorf("a full socket has no bytes to read: %v", err)
	}
}
