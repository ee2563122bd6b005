// The end of a connection whose client still sends.

package proxy

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// unnoticedWrites sends a frame every 10 ms without reading, and returns how many writes succeed.
func (p piped) unnoticedWrites(frame []byte) (n int) {
	for ; n < 1000; n++ {
		time.Sleep(10 * time.Millisecond)
		if _, err := p.client.Write(frame); err != nil {
			break
		}
	}
	return n
}

// Such a producer may never read, and loses all that it sends until a write fails.
func TestProducerWithAcks0NoticesTheEndAtOnce(t *testing.T) {
	refusesV6 := handle(fastcodec.Produce, func(r *Request) {
		if r.Version() == 6 {
			r.Refuse(fastcodec.CodePolicyViolation, "")
		}
	})
	refused := request(fastcodec.Produce, 6, 2, "me", produceBody(6, 0, "null")...)
	for name, x := range map[string]struct {
		options Options
		sent    []byte
	}{
		"a refusal":                     {Options{Handler: refusesV6}, refused},
		"a refusal, with a slow broker": {Options{Handler: refusesV6}, join(wholeAcks0(1), refused)},
		"no login":                      {Options{Handler: refusesV6, SASL: true}, wholeAcks0(1)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := servePiped(t, x.options)
				go io.Copy(io.Discard, p.broker)
				p.client.Write(x.sent)
				synctest.Wait()
				if n := p.unnoticedWrites(wholeAcks0(3)); n > 1 { // TCP reports a close at the second write
					t.Errorf("%d requests were lost before a write failed", n)
				}
				<-p.done
			})
		})
	}
}
