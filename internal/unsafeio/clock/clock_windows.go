//go:build !kafkawiresafe

package clock

import (
	"sync"
	"syscall"
	"time"
	"unsafe"
)

var (
	kernel32  = syscall.NewLazyDLL("kernel32.dll")
	counter   = kernel32.NewProc("QueryPerformanceCounter")
	frequency = sync.OnceValue(func() int64 { return query(kernel32.NewProc("QueryPerformanceFrequency")) })
)

func now() time.Duration {
	ticks, perSecond := query(counter), frequency()
	// Whole seconds are converted apart from the rest, or the product would overflow.
	return time.Duration(ticks/perSecond)*time.Second + time.Duration(ticks%perSecond*int64(time.Second)/perSecond)
}

// query returns the number that proc stores. Neither of the two functions can fail.
func query(proc *syscall.LazyProc) (n int64) {
	syscall.SyscallN(proc.Addr(), uintptr(unsafe.Pointer(&n)))
	return n
}
