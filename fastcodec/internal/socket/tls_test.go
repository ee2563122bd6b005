package socket

import (
	"crypto/tls"
	"net"
	"testing"

	"github.com/kafkawire/kafkawire/internal/unsafeio/sockets"
)

func TestNobodyPollsWhileAnotherGoroutineUsesTLS(t *testing.T) {
	for name, use := range map[string]func(net.Conn){
		"Discard": func(c net.Conn) { Discard(c) },
		"Write":   func(c net.Conn) { Write(c, []byte{1}) },
	} {
		near, far := net.Pipe()
		below, done := sockets.BeneathTLS(near, false), make(chan struct{})
		go func() { use(tls.Server(below, new(tls.Config))); close(done) }()
		far.Write([]byte{22}) // the handshake has begun, and waits for more
		if below.BeginPolling() {
			t.Fatal("polls during", name)
		}
		far.Close()
		<-done
		if !below.BeginPolling() {
			t.Error("doesn't poll after", name)
		}
	}
}
