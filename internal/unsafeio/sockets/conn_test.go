package sockets

import (
	"errors"
	"net"
	"os"
	"testing"
)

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
