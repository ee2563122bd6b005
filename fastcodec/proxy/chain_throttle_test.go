package proxy

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

func TestThrottleChangesOnlyTheThrottleTimeOfEveryResponse(t *testing.T) {
	for key := range fastcodec.APIKeys() {
		for version, highest, _ := key.Versions(); version <= highest; version++ {
			m, err := layout.For(key, true, version)
			if err != nil {
				t.Fatal(err)
			}
			r := Response{session: new(Session), key: key, version: version, body: m.AppendSmallest(nil)}
			before, _, _ := m.AppendJSON(nil, r.body)
			r.Throttle(1500 * time.Millisecond)
			after, _, err := m.AppendJSON(nil, r.body)
			if want := strings.Replace(string(before), `"throttleTimeMs":0`, `"throttleTimeMs":1500`, 1); err != nil || string(after) != want {
				t.Errorf("%v v%d: %s, want %s; %v", key, version, after, want, err)
			}
		}
	}
}

func TestThrottleOnlyRaisesAndSurvivesReplace(t *testing.T) {
	var d time.Duration
	var replaces, edited bool
	body := func(ms int32) []byte { return append(binary.BigEndian.AppendUint32(nil, uint32(ms)), 0, 0) }
	h := new(Handler)
	h.HandleResponse(AnyAPI, func(r *Response) {
		if r.Throttle(d); replaces {
			r.Replace(new(fastcodec.Raw(body(7))))
		}
	})
	p := newProxy(t, Options{Handler: h, Observe: func(x Exchange) { edited = x.Edited }})
	var want int32
	for d, want = range map[time.Duration]int32{math.MinInt64: 7, time.Millisecond: 7, 7001 * time.Microsecond: 8, math.MaxInt64: math.MaxInt32} {
		for _, replaces = range []bool{false, true} {
			w := newWire(p, nil)
			w.fromClient(request(fastcodec.Heartbeat, 1, 1, "me"))
			w.fromBroker(response(1, body(7)...))
			equal(t, fmt.Sprint(d), w.toClient, response(1, body(want)...))
			if edited != (replaces || want != 7) {
				t.Errorf("%v, replaces %v: Edited is %v", d, replaces, edited)
			}
		}
	}
}
