package proxy

import (
	"crypto/tls"
	"testing"

	"github.com/kafkawire/kafkawire/internal/reopen"
)

// Package movetest checks what becomes of such ports, with a network in memory.
func TestOnlyTheServersOwnPortsMayBeReopened(t *testing.T) {
	for name, test := range map[string]struct {
		o    ServerOptions
		want bool
	}{
		"default":            {ServerOptions{}, true},
		"TLS":                {ServerOptions{TLS: new(tls.Config)}, true},
		"ListenFunc":         {ServerOptions{ListenFunc: listenAnywhere}, false},
		"ListenFunc and TLS": {ServerOptions{ListenFunc: listenAnywhere, TLS: new(tls.Config)}, false},
	} {
		test.o.Listen, test.o.Bootstrap = "127.0.0.1:0", []string{"b:9092"}
		s, err := NewServer(test.o)
		if err != nil {
			t.Fatal(err)
		}
		l, err := s.listen(test.o.Listen)
		if err != nil {
			t.Fatal(err)
		}
		if _, got := l.(reopen.Listener); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
		l.Close()
		s.Close()
	}
}
