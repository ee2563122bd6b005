package brokertest

import (
	"net"
	"testing"
)

// ReservePort returns a port of 127.0.0.1 that refuses connections until the test listens at it. A connection
// stays open at the port until the test ends, so the system doesn't choose it for another socket.
func ReservePort(t testing.TB) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dial := func() (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) }
	for _, open := range []func() (net.Conn, error){dial, l.Accept} {
		conn, err := open()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
	}
	return l.Addr().(*net.TCPAddr).Port
}
