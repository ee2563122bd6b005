//go:build linux || darwin

package vector

import (
	"bytes"
	"math/rand/v2"
	"os"
	"runtime"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"
)

const maxLength = 20_000

// fenced returns at least n random bytes between two pages that can't be read or written.
func fenced(t *testing.T, n int) []byte {
	page := os.Getpagesize()
	n = (n + page - 1) / page * page
	all, err := unix.Mmap(-1, 0, n+2*page, unix.PROT_NONE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Munmap(all) })
	data := all[page : page+n : page+n]
	if err := unix.Mprotect(data, unix.PROT_READ|unix.PROT_WRITE); err != nil {
		t.Fatal(err)
	}
	rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

// need skips the test unless the kernel is enabled.
func need(t *testing.T, kernel Kernels) {
	if !kernel.Enabled() {
		t.Skipf("this processor or build doesn't use %v", kernel)
	}
}

// isPreempted reports whether a goroutine that repeats work is ever stopped within the function of
// the given name. With one processor, the test's goroutine runs only while the other is stopped.
func isPreempted(name string, work func()) bool {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var stop atomic.Bool
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for !stop.Load() {
			work()
		}
	}()
	defer func() {
		stop.Store(true)
		<-stopped
	}()
	stacks := make([]byte, 1<<20)
	for range 100 {
		runtime.Gosched()
		if bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte(name)) {
			return true
		}
	}
	return false
}
