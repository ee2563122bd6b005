package proxy

import (
	"bytes"
	"context"
	"io"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestConnectionThatEndsForItsOwnReasonFailsNoShutdown(t *testing.T) {
	t.Parallel() // it mostly waits
	for _, reason := range []string{"earlier panic", "refusal", "client left"} {
		called, release := make(chan *Session, 1), make(chan struct{})
		h := handle(fastcodec.Heartbeat, func(r *Request) {
			if r.Value == nil {
				r.Value = true
				called <- r.Session()
			}
			switch reason {
			case "earlier panic":
				panic("bug")
			case "refusal":
				<-release
				r.Close(nil)
			default:
				r.Hold()
			}
		})
		s, _ := startServer(t, ServerOptions{Options: Options{Handler: h}})
		c := connect(t, s.Addr())
		c.Write(bytes.Repeat(request(fastcodec.Heartbeat, 0, 1, "me"), 3))
		session := <-called
		if reason == "earlier panic" {
			io.ReadAll(c) // the proxy lingers until c is closed
		}
		done := make(chan error)
		go func() { done <- s.Shutdown(context.Background()) }()
		eventually(t, "the shutdown has begun", func() bool { return session.draining.Load() || session.Context().Err() != nil })
		close(release)
		c.CloseWrite()
		if err := <-done; err != nil {
			t.Errorf("%s: %v", reason, err)
		}
	}
}
