package main

import (
	"io"
	"testing"

	"github.com/kafkawire/kafkawire/internal/reopen"
)

// With TLS the command has its own ListenFunc, which must not keep the ports of stopped brokers open.
func TestProxyWithTLSCanReopenItsPorts(t *testing.T) {
	cert, key := certificateFiles(t, "kafka.test")
	_, o, err := parseProxyFlags(io.Discard, "-listen", "127.0.0.1:0", "-bootstrap", "127.0.0.1:1", "-tls-cert", cert, "-tls-key", key)
	if err != nil {
		t.Fatal(err)
	}
	l, err := o.ListenFunc(t.Context(), "tcp", o.Listen)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if _, ok := l.(reopen.Listener); !ok {
		t.Errorf("the listener has the type %T", l)
	}
}
