// Package sockets reads, writes and splices Linux sockets without telling Go's scheduler. It also
// has the connection that the proxy puts beneath TLS, on all systems.
//
// The first ordinary system call after an idle moment wakes the runtime's monitor thread. That is
// a large part of the CPU time of a program that mostly waits. A call that can't block needn't do so.
//
// While the monitor sleeps, no goroutine is preempted, and nobody may poll the network. So code
// that can compute for long between raw calls needs an Alarm. The tag kafkawiresafe, the race
// detector and processors other than amd64 and arm64 get ordinary calls.
package sockets
