package sockets

import (
	"os"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// timerFile returns a function that waits as for a socket, without a system call. Unlike with
// time.Sleep, the monitor doesn't know when that ends.
func timerFile(t *testing.T) (await func(time.Duration)) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK)
	if err != nil {
		t.Fatal(err)
	}
	f := os.NewFile(uintptr(fd), "timer")
	t.Cleanup(func() { f.Close() })
	raw, err := f.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	return func(d time.Duration) {
		started := false
		raw.Read(func(uintptr) bool {
			if started {
				return true
			}
			started = true
			return unix.TimerfdSettime(fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil) != nil
		})
	}
}

func TestAlarmLetsTheNetworkBePolledBesideCodeThatComputes(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var a Alarm
	await, awaitOther := timerFile(t), timerFile(t)
	for _, idle := range []time.Duration{3 * alarmAfter, alarmAfter / 4} { // after the last alarm, and before it
		var served atomic.Bool
		go func() { awaitOther(idle + alarmAfter); served.Store(true) }()
		a.Set()
		await(idle)
		a.Set()
		for end := time.Now().Add(10 * time.Second); !served.Load(); {
			if time.Now().After(end) {
				t.Fatalf("after %v without work: the other goroutine is never served", idle)
			}
		}
	}
}
