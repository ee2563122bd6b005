package identify

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

var unknown = Known{Key: fastcodec.NoAPI, Version: fastcodec.NoVersion}

func captures(t *testing.T) []conform.Capture {
	t.Helper()
	all, err := conform.Captures()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestRecordedFrames: single frames say whether they are requests. Most responses fit one API
// only; of those that fit several, the first is often right. The others can't be told apart.
func TestRecordedFrames(t *testing.T) {
	responses, single, right, asLikely := 0, 0, 0, 0
	for _, c := range captures(t) {
		r := Reader{Known: unknown}
		all := r.Read(c.Frame[4:], len(c.Frame)-4)
		if len(all) == 0 || all[0].Response != c.Response() {
			t.Fatalf("%s: read as %+v", &c, all)
		}
		if !c.Response() {
			if all[0].Key != c.Key || all[0].Version != c.Version || len(all) > 1 {
				t.Errorf("%s: read as %+v", &c, all)
			}
			continue
		}
		responses++
		if len(all) == 1 {
			single++
		}
		if all[0].Key == c.Key {
			right++
		}
		for _, x := range all {
			if !x.Whole {
				t.Errorf("%s: %s doesn't fit whole", &c, x.Key)
			}
			if x.Key == c.Key && x.Bits == all[0].Bits {
				asLikely++
			}
		}
	}
	t.Logf("%d responses: %d fit one API, %d are read as the right one, for %d it is among the likeliest", responses, single, right, asLikely)
	if responses != 1189 || single != 949 || right < 1085 || asLikely < 1180 {
		t.Error("want 1189 responses, 949 that fit one API, 1085 read as the right one, and 1180 with it among the likeliest")
	}
}

// TestConversations: a response is no guess if its request was read before.
func TestConversations(t *testing.T) {
	type connection struct {
		file      string
		tap, conn int
	}
	readers := map[connection]*Reader{}
	for _, c := range captures(t) {
		id := connection{c.File, c.Tap, c.Conn}
		if readers[id] == nil {
			readers[id] = &Reader{Known: unknown}
		}
		all := readers[id].Read(c.Frame[4:], len(c.Frame)-4)
		if len(all) != 1 || all[0].Key != c.Key || all[0].Version != c.Version || all[0].Answer != c.Response() {
			t.Errorf("%s: read as %+v, want %s v%d", &c, all, c.Key, c.Version)
		}
	}
}

// TestHasSize: most payloads without a size are seen as such, and hardly any frame that was cut
// is taken for one.
func TestHasSize(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	r := Reader{Known: unknown}
	frames, payloads, cut := 0, 0, 0
	for i, c := range captures(t) {
		if i%8 != 0 {
			continue
		}
		frames++
		if !r.HasSize(c.Frame) {
			t.Errorf("%s: taken for a payload", &c)
		}
		if !r.HasSize(c.Frame[4:]) {
			payloads++
		}
		if r.HasSize(c.Frame[:8+random.IntN(len(c.Frame)-8)]) {
			cut++
		}
	}
	t.Logf("of %d frames, %d are right without their size, %d when cut", frames, payloads, cut)
	if payloads < frames*95/100 || cut < frames*98/100 {
		t.Error("want 95% and 98%")
	}
}

// TestKnown: what is known is kept to.
func TestKnown(t *testing.T) {
	heartbeat := []byte("\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00")
	for _, test := range []struct {
		known Known
		want  Reading
	}{
		{unknown, Reading{Response: true, Key: fastcodec.Heartbeat, Version: 3, Oldest: 1}},
		{Known{Key: fastcodec.EndTxn, Version: fastcodec.NoVersion}, Reading{Response: true, Key: fastcodec.EndTxn, Version: 2}},
		{Known{Key: fastcodec.NoAPI, Version: 2}, Reading{Response: true, Key: fastcodec.Heartbeat, Version: 2, Oldest: 2}},
		{Known{Key: fastcodec.Fetch, Version: 99}, Reading{Response: true, Key: fastcodec.Fetch, Version: 99, Oldest: 99}},
		{Known{Request: true, Key: fastcodec.NoAPI, Version: fastcodec.NoVersion}, Reading{Key: fastcodec.Produce, Version: 7, Oldest: 7}},
	} {
		r := Reader{Known: test.known}
		got := r.Read(heartbeat, len(heartbeat))
		if len(got) == 0 {
			t.Errorf("%+v: nothing", test.known)
			continue
		}
		got[0].Bits, got[0].Whole = 0, false
		if got[0] != test.want {
			t.Errorf("%+v: %+v, want %+v", test.known, got[0], test.want)
		}
	}
}

// TestDamagedRequests: a wrong byte after the version hardly ever makes a response of a request.
func TestDamagedRequests(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	requests, wrong := 0, 0
	for _, c := range captures(t) {
		if c.Response() {
			continue
		}
		requests++
		b := bytes.Clone(c.Frame[4:])
		b[4+random.IntN(len(b)-4)] ^= byte(1 + random.IntN(255))
		r := Reader{Known: unknown}
		if x := r.Read(b, len(b))[0]; x.Response || x.Key != c.Key {
			wrong++
		}
	}
	t.Logf("%d of %d damaged requests are taken for responses", wrong, requests)
	if wrong > requests/100 {
		t.Error("want 1%")
	}
}

// TestLongHeader: only the front of a payload can be the header of a response. Otherwise a
// long one would be read hundreds of times.
func TestLongHeader(t *testing.T) {
	for _, c := range []struct {
		tag   int // bytes in a tagged field of the header
		whole bool
	}{{100, true}, {600, false}} {
		header := append([]byte("\x7f\x00\x00\x07\x01\x09"), fastcodec.AppendUvarint(nil, uint32(c.tag))...)
		payload := append(append(header, make([]byte, c.tag)...), make([]byte, 4+2+1)...) // an EndTxn response
		r := Reader{Known: Known{Response: true, Key: fastcodec.NoAPI, Version: fastcodec.NoVersion}}
		if x := r.Read(payload, len(payload))[0]; x.Whole != c.whole {
			t.Errorf("%d bytes: %+v", c.tag, x)
		}
	}
}

// TestCutRequests: a capture of requests alone can end inside one. A Produce request begins like
// the response to a request whose correlation id is the version.
func TestCutRequests(t *testing.T) {
	type connection struct {
		file      string
		tap, conn int
	}
	readers := map[connection]*Reader{}
	for _, c := range captures(t) {
		if c.Response() {
			continue
		}
		id := connection{c.File, c.Tap, c.Conn}
		if readers[id] == nil {
			readers[id] = &Reader{Known: unknown}
		}
		payload := c.Frame[4:]
		if x := readers[id].Read(payload[:len(payload)-1], len(payload))[0]; c.Key == fastcodec.Produce && x.Response {
			t.Errorf("%s: read as %+v", &c, x)
		}
	}
}

// TestWorkIsBounded: payloads that fit many schemas for long are read no more than maxChecked
// bytes in all. After that, nothing is read whole.
func TestWorkIsBounded(t *testing.T) {
	payload := make([]byte, 1<<20)
	payload[0] = 0x7f // the correlation id, which looks like no request
	payload[9] = 1    // an array of 65,536 elements in many responses
	r := Reader{Known: unknown}
	r.Read(payload, len(payload))
	if r.checked < 10*len(payload) {
		t.Fatalf("%d bytes checked: the payload fits few schemas", r.checked)
	}
	r.checked = maxChecked + 1
	for _, x := range r.Read(payload, len(payload)) {
		if x.Whole {
			t.Errorf("%s was read whole", x)
		}
	}
	if r.checked != maxChecked+1 {
		t.Errorf("%d bytes checked after the limit", r.checked-maxChecked-1)
	}
}
