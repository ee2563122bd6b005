package proxy

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestServeConnReturnsWhileANameFunctionBlocks(t *testing.T) {
	for _, inResponse := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			block := func(_, _ []byte) ([]byte, rewrite.Action) { <-t.Context().Done(); return nil, rewrite.Keep }
			groups := rewrite.Names{Request: block}
			if inResponse {
				groups = rewrite.Names{Response: block}
			}
			p := newProxy(t, Options{Edits: rewrite.Edits{Groups: groups}})
			client, front := net.Pipe()
			back, broker := net.Pipe()
			go io.Copy(io.Discard, broker)
			go func() {
				const names = "\x00\x00\x00\x01\x00\x01g"
				frame := request(fastcodec.DeleteGroups, 0, 1, "me", []byte(names)...)
				client.Write(frame[:frameFixed])
				time.Sleep(time.Second) // until no goroutine waits for a mutex, which would stop the clock
				client.Write(frame[frameFixed:])
				if time.Sleep(time.Second); inResponse { // the request's watchdog has stopped
					broker.Write(parcel{t, fastcodec.DeleteGroups, 0, true, []byte("\x00\x00\x00\x00" + names + "\x00\x00")}.frame(1))
				}
			}()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := p.ServeConn(ctx, front, func(context.Context) (net.Conn, error) { return back, nil }); err != context.DeadlineExceeded {
				t.Errorf("in the response %v: %v", inResponse, err)
			}
		})
	}
}
