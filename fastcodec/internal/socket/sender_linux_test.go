package socket

import (
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// unsent returns the number of bytes that a socket keeps back.
func unsent(t *testing.T, c *net.TCPConn) (n int) {
	raw, err := c.SyscallConn()
	if err == nil {
		raw.Control(func(fd uintptr) { n, err = unix.IoctlGetInt(int(fd), unix.SIOCOUTQNSD) })
	}
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestSpliceKeepsBackOnlyBytesThatCompleteNoFrame(t *testing.T) {
	const arrived = 100
	for _, test := range []struct {
		name     string
		n        int64
		oneFrame bool
		kept     int
	}{
		{"the end of a frame", arrived, true, 0},
		{"the middle of a frame", arrived + 1, true, arrived},
		{"bytes of unknown frames", arrived + 1, false, 0},
	} {
		in, source := tcpPair(t)
		out, _ := tcpPair(t)
		source.Write(make([]byte, arrived))
		source.Close()
		r, _ := newReader(t, in)
		began := time.Now()
		if moved, _, err := r.Splice(out, test.n, test.oneFrame); moved != arrived || err != nil {
			t.Fatalf("%s: moved %d bytes, %v", test.name, moved, err)
		}
		// The kernel keeps bytes back for only 200 ms, which can pass on a busy machine.
		if kept := unsent(t, out); kept > test.kept || kept < test.kept && time.Since(began) < 100*time.Millisecond {
			t.Errorf("%s: %d bytes are unsent, want %d", test.name, kept, test.kept)
		}
	}
}
