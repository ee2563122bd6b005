//go:build unix

package spare_test

import (
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"
	"testing"
)

// Reading a mapping beyond the end of its file is a fault.
func TestRefillsDoNotReadBeyondAMappedFile(t *testing.T) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	page := os.Getpagesize()
	file, err := os.Create(filepath.Join(t.TempDir(), "mapped"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := file.Truncate(int64(page)); err != nil {
		t.Fatal(err)
	}
	memory, err := syscall.Mmap(int(file.Fd()), 0, 2*page, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Munmap(memory)
	h := header(t, "app")
	for at := range page - 7 {
		refillOver(t, h, memory[at:at+7])
		refillOver(t, h, memory[:7:page+at])
	}
}
