//go:build amd64 || arm64

package pages

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// refuseSharedMappings makes the kernel answer the calling thread as FUSE with direct I/O does.
func refuseSharedMappings() error {
	const number, flags = 0, 16 + 3*8 // offsets in struct seccomp_data; flags is the fourth argument of mmap
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: number},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_MMAP, Jf: 3},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: flags},
		{Code: unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K, K: unix.MAP_SHARED, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.ENODEV)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	if _, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program))); errno != 0 {
		return errno
	}
	return nil
}

func TestMapWhereSharedMappingsAreRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "segment")
	if err := os.WriteFile(path, []byte("batches"), 0o644); err != nil {
		t.Fatal(err)
	}
	runtime.LockOSThread() // never unlocked, so that the thread and its filter end with the test
	if err := refuseSharedMappings(); err != nil {
		t.Skip("the system allows no seccomp filter:", err)
	}
	if _, err := unix.Mmap(-1, 0, 1, unix.PROT_READ, unix.MAP_SHARED|unix.MAP_ANON); err != unix.ENODEV {
		t.Fatalf("the filter has no effect: %v", err)
	}
	data, release, err := Map(path)
	if err != nil || string(data) != "batches" {
		t.Fatalf("got %q, %v", data, err)
	}
	if err := release(); err != nil {
		t.Error(err)
	}
}
