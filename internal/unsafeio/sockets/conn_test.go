package sockets

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"
)

func TestConnKeepsBytesDeadlinesAndTheEnd(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	a, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	b, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	a, b = BeneathTLS(a, true), BeneathTLS(b, false)
	sent := make([]byte, 12<<20)
	rand.NewChaCha8([32]byte{}).Read(sent)
	b.SetReadDeadline(time.Now().Add(time.Millisecond))
	if n, err := b.Read(sent); n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the deadline: %d, %v", n, err)
	}
	b.SetReadDeadline(time.Time{})
	go func() { a.Write(sent); a.Close() }()
	if got, err := io.ReadAll(b); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	if _, err := b.Write(sent); err == nil {
		t.Error("no error after the peer has closed")
	}
}

func TestPollingNeverWaitsAndExcludesOtherUsers(t *testing.T) {
	near, far := net.Pipe()
	defer far.Close()
	c := BeneathTLS(near, false)
	if BeneathTLS(c, true) != c || Unwrap(c) != near || Unwrap(near) != near {
		t.Error("want exactly one wrapper")
	}
	c.Share()
	if c.BeginPolling() {
		t.Fatal("polls while it is shared")
	}
	c.Unshare()
	for range 2 { // the second time after a read that has filled its buffer
		if !c.BeginPolling() {
			t.Fatal("doesn't poll")
		}
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a poll returns %v", err)
		}
		c.EndPolling()
		go far.Write([]byte{1})
		if n, err := c.Read(make([]byte, 1)); n != 1 {
			t.Errorf("a read returns %v", err)
		}
	}
}
