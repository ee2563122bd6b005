package logintest

import (
	"bytes"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// logInAtV0 logs in as librdkafka 2.0 does. The session expires, although no response says so.
func logInAtV0(w *wire) {
	w.rig.must(w.step(1, &saslhandshake.RequestData{Mechanism: []byte("PLAIN")}))
	w.rig.must(w.step(0, &saslauthenticate.RequestData{AuthBytes: []byte(plain("alice"))}))
}

// A producer with acks 0 leaves, and the proxy asks whether the broker has taken its enlarged batch.
func TestWarningOfAnEnlargedBatchWithAForwardedLogin(t *testing.T) {
	for name, x := range map[string]struct {
		idle, pause time.Duration // of the producer, of the broker
		refused     bool
		logIn       func(*wire) // if not the usual way
	}{
		"within the session":                 {idle: session / 2},
		"after the session":                  {idle: 2 * session},
		"after SaslAuthenticate v0":          {idle: 2 * session, logIn: logInAtV0},
		"the session ends during a pause":    {idle: session - time.Second, pause: session + time.Second},
		"refused within the session":         {pause: time.Second, refused: true},
		"refused after the end of a session": {idle: session + time.Second, pause: session + 2*time.Second, refused: true},
	} {
		runAs(t, name, func(r *rig) {
			r.expire()
			r.broker.Answer = func(req brokertest.Request) fastcodec.Appender {
				if req.Key() == fastcodec.Produce {
					time.Sleep(x.pause)
					if x.refused {
						req.Conn.Close()
					}
				}
				return nil
			}
			o := proxy.Options{SASL: true}
			o.Edits.Records.Request = func(rewrite.Topic) func(records.Record, *records.Edit) {
				return func(_ records.Record, e *records.Edit) { e.ReplaceValue(bytes.Repeat([]byte("x"), 1000)) }
			}
			r.start(o)
			w := r.connect(front)
			if x.logIn != nil {
				x.logIn(w)
			} else {
				w.logIn("alice")
			}
			w.put(9, orders(0, 1))
			time.Sleep(x.idle)
			w.Close()
			time.Sleep(time.Minute)
			if x.refused {
				r.want(&r.log, 1, "may have refused")
			} else {
				r.want(&r.events, 1, "orders")
				r.want(&r.log, 0, "WARN")
			}
		})
	}
}
