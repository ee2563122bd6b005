package sockets

import (
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
	"golang.org/x/sys/unix"
)

func pair(t *testing.T, flags int) (a, b uintptr) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|flags, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fds[0]); unix.Close(fds[1]) })
	return uintptr(fds[0]), uintptr(fds[1])
}

func TestRawAndOrdinaryCallsAgree(t *testing.T) {
	for _, c := range []Calls{{}, {Raw: true}} {
		a, b := pair(t, unix.SOCK_NONBLOCK)
		p := make([]byte, 8)
		if n, err := c.Read(b, p); n != 0 || err != unix.EAGAIN {
			t.Errorf("%+v, empty: %d, %v", c, n, err)
		}
		c.Send(a, []byte("abc"), 0)
		if n, err := c.Read(b, p); string(p[:n]) != "abc" || err != nil {
			t.Errorf("%+v: %q, %v", c, p[:n], err)
		}
		unix.Shutdown(int(b), unix.SHUT_RDWR)
		if n, err := c.Send(a, p, 0); n != 0 || err != unix.EPIPE {
			t.Errorf("%+v, closed: %d, %v", c, n, err)
		}
	}
}

// A user's test may order its goroutines by a request alone.
func TestRaceDetectorSeesThatWritesPrecedeReads(t *testing.T) {
	a, b := pair(t, 0)
	turns := 0
	go func() {
		var c Calls
		c.Read(b, make([]byte, 1))
		turns++
		c.Send(b, []byte{1}, 0)
	}()
	turns++
	syscall.Write(int(a), []byte{1})
	if syscall.Read(int(a), make([]byte, 1)); turns != 2 {
		t.Errorf("%d turns, want 2", turns)
	}
}

// stream sends n bytes without a wait, and calls each before every call.
func stream(t *testing.T, c *Calls, n int, each func()) {
	a, b := pair(t, unix.SOCK_NONBLOCK)
	p := make([]byte, 4096)
	for range n / len(p) {
		each()
		if n, err := c.Send(a, p, 0); n != len(p) {
			t.Fatal(n, err)
		}
		rawRead(b, p)
	}
}

// A writer beneath TLS is such a one: its goroutine waits at another socket.
func TestWriterThatNeverWaitsMakesFewOrdinaryCalls(t *testing.T) {
	c, ordinary := Calls{Raw: true}, 0
	stream(t, &c, 3*maxStreak+maxStreak/2, func() {
		if !c.raw() {
			ordinary++
		}
	})
	if ordinary != 3 {
		t.Errorf("%d ordinary calls, want 3", ordinary)
	}
}

func TestWaitEndsAStreak(t *testing.T) {
	a, b := pair(t, unix.SOCK_NONBLOCK)
	c, p := Calls{Raw: true}, make([]byte, 4096)
	for range maxStreak / 2 / len(p) {
		c.Send(a, p, 0)
		c.Read(b, p)
	}
	if c.raw() {
		t.Error("still raw")
	}
	if c.Read(b, p); !c.raw() {
		t.Error("not raw after a wait")
	}
}

func TestRawCallsMoveOnlySoManyBytes(t *testing.T) {
	a, b := pair(t, unix.SOCK_NONBLOCK)
	if err := unix.SetsockoptInt(int(a), unix.SOL_SOCKET, unix.SO_SNDBUF, 1<<20); err != nil {
		t.Fatal(err)
	}
	c, p := Calls{Raw: true}, make([]byte, 2*maxCopy)
	for range 2 {
		if n, err := c.Send(a, p, 0); n > maxCopy || err != nil && err != unix.EAGAIN {
			t.Errorf("sent %d bytes, %v", n, err)
		}
	}
	if n, err := c.Read(b, p); n > maxCopy || err != nil {
		t.Errorf("read %d bytes, %v", n, err)
	}
}

func TestStreakLetsOtherGoroutinesRun(t *testing.T) {
	testenv.NeedKnownGo(t, "when the scheduler switches goroutines")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var ran atomic.Bool
	start := sync.OnceFunc(func() { go ran.Store(true) })
	if stream(t, &Calls{Raw: true}, 2<<20, start); !ran.Load() {
		t.Error("the other goroutine hasn't run")
	}
}

func TestDeferredYieldComesWhenDeferringEnds(t *testing.T) {
	testenv.NeedKnownGo(t, "when the scheduler switches goroutines")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	c := Calls{Raw: true}
	c.DeferYields(true)
	if c.count(3*yieldEvery, nil); !c.owesYield {
		t.Fatal("the streak has yielded already")
	}
	var ran atomic.Bool
	go ran.Store(true)
	for range 3 { // now and then, the scheduler resumes the goroutine that yields
		c.DeferYields(true)
		c.count(yieldEvery, nil)
		c.DeferYields(false)
	}
	if !ran.Load() || c.owesYield {
		t.Errorf("the other goroutine has run: %t; a yield is owed: %t", ran.Load(), c.owesYield)
	}
}

func TestOrdinaryCallDoesNotReplaceADeferredYield(t *testing.T) {
	c := Calls{Raw: true}
	c.DeferYields(true)
	c.count(maxStreak, nil)
	if c.count(1, nil); !c.owesYield {
		t.Error("no yield is owed, although the goroutine hasn't waited")
	}
	if c.count(0, unix.EAGAIN); c.owesYield {
		t.Error("a yield is owed, although the goroutine waits")
	}
}

func TestBlockingSocketIsRecognized(t *testing.T) {
	blocking, _ := pair(t, 0)
	other, _ := pair(t, unix.SOCK_NONBLOCK)
	if Nonblocking(blocking) || !Nonblocking(other) {
		t.Error(Nonblocking(blocking), Nonblocking(other))
	}
}
