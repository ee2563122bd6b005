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
		options      Options
		sent         []byte
		brokerCloses bool
	}{
		"the broker closes":             {Options{Handler: refusesV6}, wholeAcks0(1), true},
		"a refusal":                     {Options{Handler: refusesV6}, refused, false},
		"a refusal, with a slow broker": {Options{Handler: refusesV6}, join(wholeAcks0(1), refused), false},
		"no login":                      {Options{Handler: refusesV6, SASL: true}, wholeAcks0(1), false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := servePiped(t, x.options)
				go io.Copy(io.Discard, p.broker)
				p.client.Write(x.sent)
				synctest.Wait()
				if x.brokerCloses {
					p.broker.Close()
				}
				if n := p.unnoticedWrites(wholeAcks0(3)); n > 1 { // TCP reports a close at the second write
					t.Errorf("%d requests were lost before a write failed", n)
				}
				<-p.done
			})
		})
	}
}

// A reset could destroy the responses that such a client hasn't read yet.
func TestClientThatReadsMayFinishSending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := servePiped(t, Options{Observe: func(Exchange) {}})
		carry(t, p.client, p.broker, wholeBeat(1), wholeBeat(1))
		p.broker.Write(response(1, 0, 0))
		p.broker.Close()
		if n := p.unnoticedWrites(wholeBeat(2)); n < 50 {
			t.Errorf("a write failed after %d others", n)
		}
		got, _ := io.ReadAll(p.client)
		equal(t, "response", got, response(1, 0, 0))
	})
}

// A consumer on the same connection reads, so it sees the end of the stream. A reset could destroy its records.
func TestClientThatAlsoFetchesMayFinishSending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := servePiped(t, Options{Handler: handle(fastcodec.Produce, func(r *Request) { r.Refuse(fastcodec.CodePolicyViolation, "") })})
		fetched := responseFrame(t, 12, 1, fetchAnswer(1000, 1))
		carry(t, p.client, p.broker, fetchRequest(t, 1), fetchRequest(t, 1))
		p.broker.Write(fetched)
		synctest.Wait()
		if n := p.unnoticedWrites(wholeAcks0(2)); n < 50 {
			t.Errorf("a write failed after %d others", n)
		}
		got, _ := io.ReadAll(p.client)
		equal(t, "response", got, fetched)
	})
}
