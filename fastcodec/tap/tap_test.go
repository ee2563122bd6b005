// Tap: it finds all frames, whatever is missing and however the bytes arrive.

package tap

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// part is a segment of one direction, passed to a Tap in one call.
type part struct {
	broker bool
	b      []byte
	lost   int // bytes that are missing instead: their number, or -1 if that isn't told
}

// seen is a Message, as a value that can be compared.
type seen struct {
	kind        string
	key         fastcodec.APIKey
	version     int16
	correlation int32
	body        string
}

func (s seen) String() string {
	return fmt.Sprintf("%s %v v%d #%d", s.kind, s.key, s.version, s.correlation)
}

func seenIn(m *Message) seen {
	kind := "request"
	if m.Response {
		kind = "response"
	} else if m.Lost {
		kind = "lost"
	}
	if m.Err != nil {
		kind = fmt.Sprintf("%s (%v; %d of %d bytes at %d)", kind, m.Err, 4+len(m.Payload), m.Size, m.Offset)
	}
	return seen{kind, m.Key, m.Version, m.CorrelationID, string(m.Body)}
}

// tap returns what a Tap shows, until the connection has ended.
func tap(t *Tap, parts []part) (all []seen) {
	for _, p := range parts {
		from, lost := t.FromClient, t.LostFromClient
		if p.broker {
			from, lost = t.FromBroker, t.LostFromBroker
		}
		if p.lost != 0 {
			lost(max(p.lost, 0))
			continue
		}
		given := slices.Clone(p.b)
		for m := range from(given) {
			all = append(all, seenIn(m))
		}
		clear(given) // nothing of it may be needed any more
	}
	for m := range t.End() {
		all = append(all, seenIn(m))
	}
	return all
}

// orders are the ways in which the two directions are passed in.
var orders = []string{"in order", "responses early", "responses late"}

// arrange puts parts in one of the orders, and cuts them into segments; 0 leaves them whole.
func arrange(parts []part, order string, segment int) (all []part) {
	parts = slices.Clone(parts)
	if order != "in order" {
		slices.SortStableFunc(parts, func(a, b part) int {
			switch {
			case a.broker == b.broker:
				return 0
			case a.broker == (order == "responses early"):
				return -1
			}
			return 1
		})
		for i := 0; i+1 < len(parts); {
			if a, b := parts[i], parts[i+1]; a.broker == b.broker && a.lost == 0 && b.lost == 0 {
				parts[i].b = join(a.b, b.b)
				parts = slices.Delete(parts, i+1, i+2)
			} else {
				i++
			}
		}
	}
	for _, p := range parts {
		for segment > 0 && len(p.b) > segment {
			all = append(all, part{broker: p.broker, b: p.b[:segment]})
			p.b = p.b[segment:]
		}
		all = append(all, p)
	}
	return all
}

// expected returns what a Tap that sees the frames has to show.
func expected(talk []said) (all []seen) {
	asked := map[int32]bool{}
	for _, f := range talk {
		payload := f.frame[fastcodec.SizePrefix:]
		if !f.response {
			h, body, _ := fastcodec.ParseRequest(payload)
			asked[h.CorrelationID()] = true
			all = append(all, seen{"request", f.key, f.version, h.CorrelationID(), string(body)})
		} else if id := idAt(f.frame); asked[id] {
			_, body, _ := fastcodec.ParseResponse(payload, f.key, f.version)
			all = append(all, seen{"response", f.key, f.version, id, string(body)})
		} else {
			all = append(all, seen{"response", fastcodec.NoAPI, 0, id, string(payload[responseFixed:])})
		}
	}
	return all
}

// tally counts what Taps should have shown, and what they have.
type tally struct{ taps, frames, missed, extra int }

func (c *tally) add(want, got []seen) {
	c.taps++
	c.frames += len(want)
	left := map[seen]int{}
	for _, s := range want {
		left[s]++
	}
	for _, s := range got {
		if left[s] > 0 {
			left[s]--
		} else if s.kind != "lost" {
			c.extra++
		}
	}
	for _, n := range left {
		c.missed += n
	}
}

// check fails if more than the given parts per thousand frames were missed, or more
// than the given number per thousand Taps were shown in vain.
func (c *tally) check(t *testing.T, missed, extra int) {
	t.Helper()
	t.Logf("%d taps, %d frames: %d missed, %d extra", c.taps, c.frames, c.missed, c.extra)
	most := func(share, of int) int { return (share*of + 999) / 1000 } // rounded up: there may be few taps
	if c.missed > most(missed, c.frames) || c.extra > most(extra, c.taps) {
		t.Errorf("more than %d of 1000 frames missed, or %d of 1000 taps with others", missed, extra)
	}
}

func partsOf(talk []said) (parts []part) {
	for _, f := range talk {
		parts = append(parts, part{broker: f.response, b: f.frame})
	}
	return parts
}

// TestTapBeginsAnywhere: begun at a frame, a Tap shows that and all later ones, and nothing
// else. Begun within a frame, it misses none of the later ones; if the directions aren't
// passed in in order, it rarely does.
func TestTapBeginsAnywhere(t *testing.T) { beginAnywhere(t, someConversations(t), 50) }

// someConversations returns every tenth conversation. Rates vary more among so few, so their tests
// allow more extra frames than the test of all.
func someConversations(t *testing.T) (some [][]said) {
	for talks := range slices.Chunk(conversations(t), 10) {
		some = append(some, talks[0])
	}
	return some
}

func TestTapFindsTheFramesOfAllConversations(t *testing.T) {
	testenv.Load(t)
	beginAnywhere(t, conversations(t), 20)
	leaveGaps(t, conversations(t), 20)
}

func beginAnywhere(t *testing.T, talks [][]said, extra int) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, order := range orders {
		for _, segment := range []int{0, 1448, 1} {
			t.Run(fmt.Sprintf("%s, segments of %d", order, segment), func(t *testing.T) {
				var atFrame, within tally
				for _, talk := range talks {
					for i, f := range talk {
						if (segment == 1 || testenv.Race) && r.IntN(20) > 0 || order != "in order" && r.IntN(3) > 0 {
							continue // to save time
						}
						parts := partsOf(talk[i:])
						atFrame.add(expected(talk[i:]), tap(new(Tap), arrange(parts, order, segment)))
						parts[0].b = f.frame[1+r.IntN(len(f.frame)-1):]
						within.add(expected(talk[i+1:]), tap(new(Tap), arrange(parts, order, segment)))
					}
				}
				atFrame.check(t, 0, 0)
				missed := 1
				if order == "in order" {
					missed = 0
				}
				within.check(t, missed, extra)
			})
		}
	}
}

// TestTapGaps: with any bytes of one direction missing, a Tap shows all frames that were
// passed in whole.
func TestTapGaps(t *testing.T) { leaveGaps(t, someConversations(t), 50) }

func leaveGaps(t *testing.T, talks [][]said, extra int) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, told := range []string{"with the number", "without the number", "untold"} {
		for _, order := range orders {
			t.Run(told+", "+order, func(t *testing.T) {
				var c tally
				for range 10 {
					for _, talk := range talks {
						broker := r.IntN(2) == 1
						total := 0
						for _, f := range talk {
							if f.response == broker {
								total += len(f.frame)
							}
						}
						if total > 0 {
							from := r.IntN(total)
							lossy(&c, talk, broker, from, min(total, from+1+r.IntN(1448)), told, order)
						}
					}
				}
				switch {
				case told == "untold":
					c.check(t, 50, 150)
				case order == "in order":
					c.check(t, 0, extra)
				default:
					c.check(t, 1, extra)
				}
			})
		}
	}
}

// lossy taps a conversation of which the bytes from..to of one direction are missing.
func lossy(c *tally, talk []said, broker bool, from, to int, told, order string) {
	var parts []part
	var whole []said
	damaged := map[int32]said{}
	at := 0
	for _, f := range talk {
		start, end := at, at+len(f.frame)
		if f.response != broker || end <= from || start >= to {
			parts, whole = append(parts, part{broker: f.response, b: f.frame}), append(whole, f)
		} else {
			parts = append(parts, part{broker: broker, b: f.frame[:max(0, from-start)]})
			if end >= to {
				if told == "with the number" {
					parts = append(parts, part{broker: broker, lost: to - from})
				} else if told == "without the number" {
					parts = append(parts, part{broker: broker, lost: -1})
				}
				parts = append(parts, part{broker: broker, b: f.frame[to-start:]})
			}
			if !broker {
				damaged[idAt(f.frame[4:])] = f // after key and version
			}
		}
		if f.response == broker {
			at = end
		}
	}
	want, got := expected(whole), tap(new(Tap), arrange(parts, order, 1448))
	for i, s := range want {
		// The request of this response was damaged, but its header may have been seen.
		if f, ok := damaged[s.correlation]; ok && s.kind == "response" {
			for _, g := range got {
				if g.kind == "response" && g.correlation == s.correlation && g.key == f.key {
					want[i] = g
				}
			}
		}
	}
	c.add(want, got)
}

// TestTapLargeFrames: after a gap within large records of small numbers, which look like frames
// in many places, nearly all requests are found.
func TestTapLargeFrames(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var talk []said
	total := 0
	for id := range int32(8) {
		records := make([]byte, 1<<17<<r.IntN(3))
		for i := 0; i < len(records); i += 8 {
			binary.BigEndian.PutUint64(records[i:], uint64(r.IntN(1000)))
		}
		partition := []byte{0, 0, 0, 1, 0, 1, 't', 0, 0, 0, 1, 0, 0, 0, 0}
		b := request(fastcodec.Produce, 3, 100+id, "me", join([]byte{0xff, 0xff, 0, 1, 0, 0, 0, 9}, partition, fastcodec.AppendBytes(nil, records))...)
		talk = append(talk, said{false, fastcodec.Produce, 3, b}, said{true, fastcodec.Produce, 3, response(100+id, join(partition, make([]byte, 22))...)})
		total += len(b)
	}
	var c tally
	for range 20 {
		from := r.IntN(total - 2000)
		lossy(&c, talk, false, from, from+1+r.IntN(2000), "with the number", "in order")
		lossy(&c, talk, false, from, from+1+r.IntN(2000), "without the number", "in order")
	}
	c.check(t, 10, 100)
}

// TestTapPairs: what a Tap shows of a few frames.
func TestTapPairs(t *testing.T) {
	ask := func(id int32) part { return part{b: request(fastcodec.Metadata, 0, id, "me", askAll...)} }
	answer := func(id int32) part { return part{broker: true, b: response(id, noMetadata...)} }
	heartbeat := func(id int32) part {
		return part{b: request(fastcodec.Heartbeat, 0, id, "me", 0, 1, 'g', 0, 0, 0, 0, 0, 0)}
	}
	produces := func(id int32, acks int16) part {
		return part{b: request(fastcodec.Produce, 3, id, "me", 0xff, 0xff, 0, byte(acks), 0, 0, 0, 9, 0, 0, 0, 0)}
	}
	vendor := part{b: request(10_000, 1, 2, "me", 1, 2, 3)}
	large := part{b: request(fastcodec.Metadata, 0, 2, "me", join([]byte{0, 0, 0, 1, 0x70, 0}, make([]byte, 0x7000))...)}
	for _, test := range []struct {
		name  string
		parts []part
		want  string
	}{
		{"in order", []part{ask(1), answer(1), ask(2), answer(2)}, "[request Metadata v0 #1 response Metadata v0 #1 request Metadata v0 #2 response Metadata v0 #2]"},
		{"short ones", []part{heartbeat(1), {broker: true, b: response(1, 0, 27)}}, "[request Heartbeat v0 #1 response Heartbeat v0 #1]"},
		{"a response waits for its request", []part{ask(1), answer(1), answer(2), answer(3), ask(2), ask(3)}, "[request Metadata v0 #1 response Metadata v0 #1 request Metadata v0 #2 response Metadata v0 #2 request Metadata v0 #3 response Metadata v0 #3]"},
		{"a response is missing", []part{ask(1), heartbeat(2), ask(3), answer(1), {broker: true, lost: 10}, answer(3)}, "[request Metadata v0 #1 request Heartbeat v0 #2 request Metadata v0 #3 response Metadata v0 #1 lost Heartbeat v0 #2 response Metadata v0 #3]"},
		{"a request is missing", []part{ask(1), answer(1), answer(2), ask(3), answer(3)}, "[request Metadata v0 #1 response Metadata v0 #1 request Metadata v0 #3 response APIKey(-1) v0 #2 response Metadata v0 #3]"},
		{"the connection ends", []part{ask(1), answer(1), ask(2)}, "[request Metadata v0 #1 response Metadata v0 #1 request Metadata v0 #2 lost Metadata v0 #2]"},
		{"acks 0", []part{produces(1, 0), produces(2, 1), {broker: true, b: response(2, 0, 0, 0, 0, 0, 0, 0, 0)}}, "[request Produce v3 #1 request Produce v3 #2 response Produce v3 #2]"},
		{"equal correlation ids", []part{ask(7), heartbeat(7), {broker: true, b: join(answer(7).b, response(7, 0, 27))}}, "[request Metadata v0 #7 request Heartbeat v0 #7 response Metadata v0 #7 response Heartbeat v0 #7]"},
		{"an API of a vendor", []part{ask(1), answer(1), vendor, {broker: true, b: response(2, 9)}}, "[request Metadata v0 #1 response Metadata v0 #1 request APIKey(10000) v1 #2 response APIKey(10000) v1 #2]"},
		{"a new version of ApiVersions", []part{{b: request(fastcodec.APIVersions, 99, 1, "me", 0, 1, 2, 3)}, {broker: true, b: fastcodec.AppendVersionReply(nil, 1, 0, 5)}}, "[request ApiVersions v99 #1 response ApiVersions v0 #1]"},
		{"too large", []part{ask(1), answer(1), large, answer(2), ask(3), answer(3)}, "[request Metadata v0 #1 response Metadata v0 #1 response Metadata v0 #2 request Metadata v0 #3 response Metadata v0 #3]"},
	} {
		for _, segment := range []int{0, 1, 7} {
			got := tap(&Tap{MaxFrame: 0x4000}, arrange(test.parts, "in order", segment))
			if s := fmt.Sprint(got); s != test.want {
				t.Errorf("%s, segments of %d:\n%s, want\n%s", test.name, segment, s, test.want)
			}
		}
	}
}

// TestTapIsPrompt: a Tap that sees a connection from its beginning shows each message as soon as
// its last byte is passed in.
func TestTapIsPrompt(t *testing.T) {
	for _, talk := range conversations(t) {
		var x Tap
		for i, f := range talk {
			from := x.FromClient
			if f.response {
				from = x.FromBroker
			}
			last := len(f.frame) - 1
			for m := range from(f.frame[:last]) {
				t.Fatalf("frame %d: %v before its end", i, seenIn(m))
			}
			shown := 0
			for m := range from(f.frame[last:]) {
				if m.Key == f.key && m.Response == f.response {
					shown++
				}
			}
			if shown != 1 {
				t.Errorf("frame %d, %v v%d: %d messages", i, f.key, f.version, shown)
			}
		}
	}
}

// TestTapSizes: a message has the size of its frame, and what isn't shown yet is held.
func TestTapSizes(t *testing.T) {
	for _, talk := range conversations(t) {
		var x Tap
		for i, f := range talk {
			from := x.FromClient
			if f.response {
				from = x.FromBroker
			}
			last := len(f.frame) - 1
			for range from(f.frame[:last]) {
			}
			if b := x.Incomplete(); x.Held() != last || !f.response && x.client.synced && string(b) != string(f.frame[:last]) {
				t.Errorf("frame %d: %d bytes held, %d of a request, want %d", i, x.Held(), len(b), last)
			}
			for m := range from(f.frame[last:]) {
				if m.Size != len(f.frame) {
					t.Errorf("frame %d, %v v%d: size %d, want %d", i, f.key, f.version, m.Size, len(f.frame))
				}
			}
		}
	}
}

// TestTapBegins: a Tap that was told so shows the first request at once, also of a client without
// a client id.
func TestTapBegins(t *testing.T) {
	for _, begin := range []bool{false, true} {
		var x Tap
		if begin {
			x.Begin()
		}
		shown := 0
		for range x.FromClient(request(fastcodec.Metadata, 0, 1, "", askAll...)) {
			shown++
		}
		for range x.FromBroker(response(1, noMetadata...)) {
			shown++
		}
		if begin != (shown == 2) {
			t.Errorf("begin %v: %d messages", begin, shown)
		}
	}
}

// TestTapPrincipal: a Tap tells who has authenticated. After SASL tokens that aren't requests,
// it still finds the requests that follow.
func TestTapPrincipal(t *testing.T) {
	ask, answer := part{b: request(fastcodec.Metadata, 0, 9, "me", askAll...)}, part{broker: true, b: response(9, noMetadata...)}
	client := func(b []byte) part { return part{b: b} }
	broker := func(b []byte) part { return part{broker: true, b: b} }
	for _, test := range []struct {
		name  string
		login []part
		want  Principal
	}{
		{"PLAIN", []part{client(handshake(1, 1, "PLAIN")), broker(accepted(1)), client(authenticate(2, "\x00alice\x00secret")), broker(authenticated(2, 0))}, Principal{Mechanism: "PLAIN", Name: "alice"}},
		{"PLAIN refused", []part{client(handshake(1, 1, "PLAIN")), broker(accepted(1)), client(authenticate(2, "\x00alice\x00wrong")), broker(authenticated(2, 58))}, Principal{}},
		{"PLAIN token", []part{client(handshake(0, 1, "PLAIN")), broker(accepted(1)), client(bare("\x00alice\x00secret")), broker(bare(""))}, Principal{Mechanism: "PLAIN", Name: "alice"}},
		{"SCRAM tokens", []part{client(handshake(0, 1, "SCRAM-SHA-256")), broker(accepted(1)), client(bare("n,,n=alice,r=1")), broker(bare("r=12,s=QQ==,i=4096")), client(bare("c=biws,r=12,p=x")), broker(bare("v=y"))}, Principal{Mechanism: "SCRAM-SHA-256", Name: "alice"}},
		{"GSSAPI tokens", []part{client(handshake(0, 1, "GSSAPI")), broker(accepted(1)), client(bare("\x60\x82token")), broker(bare("\x60answer")), client(bare("")), broker(bare("\x05\x04wrapped")), client(bare("\x05\x04wrapped"))}, Principal{}},
		{"GSSAPI tokens only", []part{client(bare("\x60\x82token")), broker(bare("\x60answer")), client(bare("")), broker(bare("\x05\x04wrapped")), client(bare("\x05\x04wrapped"))}, Principal{}},
	} {
		for _, order := range orders {
			for _, segment := range []int{0, 1} {
				var x Tap
				got := tap(&x, arrange(append(slices.Clone(test.login), ask, answer), order, segment))
				if order != "responses early" && x.Principal() != test.want {
					t.Errorf("%s, %s, segments of %d: %+v, want %+v", test.name, order, segment, x.Principal(), test.want)
				}
				if name := x.Login().Name; order == "in order" && name != "alice" && !strings.HasPrefix(test.name, "GSSAPI") {
					t.Errorf("%s, segments of %d: login of %q", test.name, segment, name)
				}
				if n := len(got); n < 2 || got[n-1].key != fastcodec.Metadata || got[n-1].kind != "response" {
					t.Errorf("%s, %s, segments of %d: %v", test.name, order, segment, got)
				}
			}
		}
	}
}

// TestTapLoopEndsEarly: the Tap then goes on with the next segment.
func TestTapLoopEndsEarly(t *testing.T) {
	ask := func(id int32) []byte { return request(fastcodec.Metadata, 0, id, "me", askAll...) }
	var x Tap
	for range x.FromClient(join(ask(1), ask(2), ask(3)[:9])) {
		break
	}
	got := tap(&x, []part{{b: ask(3)[9:]}, {broker: true, b: response(2, noMetadata...)}})
	if s := fmt.Sprint(got); s != "[request Metadata v0 #3 lost Metadata v0 #1 response Metadata v0 #2 lost Metadata v0 #3]" {
		t.Error(s)
	}
}

// hostile returns bytes that make a search hard, by what they are.
var hostile = map[string]func(r *rand.Rand, left int) []byte{
	"zeros":         func(*rand.Rand, int) []byte { return make([]byte, 100) },
	"random":        func(r *rand.Rand, _ int) []byte { return binary.BigEndian.AppendUint64(nil, r.Uint64()) },
	"small numbers": func(r *rand.Rand, _ int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(r.IntN(1e5))) },
	"huge requests": func(r *rand.Rand, _ int) []byte {
		b := request(fastcodec.Metadata, 1, int32(r.IntN(100)), "me", 0, 0, 0, 100)
		b[0] = 5 // 84 MB
		return b
	},
	"nested requests": func(_ *rand.Rand, left int) []byte {
		b := request(fastcodec.Metadata, 1, 5, "me", 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0)
		binary.BigEndian.PutUint32(b, uint32(left-4))
		return b
	},
	"nested responses": func(r *rand.Rand, left int) []byte {
		b := response(int32(r.IntN(100)))
		binary.BigEndian.PutUint32(b, uint32(left-4))
		return b
	},
	"equal ids":   func(*rand.Rand, int) []byte { return response(7, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0) },
	"no payload":  func(*rand.Rand, int) []byte { return []byte{0, 0, 0, 1, 0} },
	"many frames": func(r *rand.Rand, _ int) []byte { return response(int32(r.IntN(1000) - 2000)) },
}

// TestTapHostileBytes: they take a time and memory that grow with their number only, and real
// frames are found afterwards.
func TestTapHostileBytes(t *testing.T) {
	if testenv.Race {
		t.Skip("takes long, and has one goroutine")
	}
	size := testenv.Scale(1<<14, 1<<18)
	for name, next := range hostile {
		for _, segment := range []int{0, 1448} {
			for _, broker := range []bool{false, true} {
				r := rand.New(rand.NewPCG(1, 2))
				var b []byte
				for len(b) < size {
					b = append(b, next(r, size-len(b))...)
				}
				var x Tap
				var parts []part
				for range pairMost {
					parts = append(parts, part{b: request(fastcodec.Metadata, 1, 7, "me", 0, 0, 0, 0)})
				}
				parts = append(parts, part{broker: broker, lost: -1}, part{broker: broker, b: b})
				start := time.Now()
				for _, p := range arrange(parts, "in order", segment) {
					if p.lost != 0 {
						x.LostFromClient(0)
						x.LostFromBroker(0)
					}
					from := x.FromClient
					if p.broker {
						from = x.FromBroker
					}
					for range from(p.b) {
					}
				}
				if took := time.Since(start); took > time.Minute {
					t.Errorf("%s: %v for %d bytes", name, took, len(b))
				}
				if n := len(x.client.b) + len(x.broker.b) + len(x.early.b); n > len(b) {
					t.Errorf("%s: %d bytes held", name, n)
				}
				parts = nil
				for id := range int32(20) {
					parts = append(parts, part{b: request(fastcodec.Heartbeat, 0, 1000+id, "me", 0, 1, 'g', 0, 0, 0, 0, 0, 0)}, part{broker: true, b: response(1000+id, 0, 27)})
				}
				found := 0
				for _, s := range tap(&x, parts) {
					if s.key == fastcodec.Heartbeat && s.kind != "lost" {
						found++
					}
				}
				if found < 39 {
					t.Errorf("%s, broker %v, segments of %d: %d of 40 frames found afterwards", name, broker, segment, found)
				}
			}
		}
	}
}

// TestTapAllocations: a Tap allocates nothing per frame, and holds little while nothing is
// sent.
func TestTapAllocations(t *testing.T) {
	if testenv.Race || life.Debug {
		t.Skip("pools and marks allocate")
	}
	var all [][]part
	for _, talk := range conversations(t) {
		all = append(all, partsOf(talk))
	}
	for _, segment := range []int{0, 1448, 100} {
		taps, shown := make([]Tap, len(all)), 0
		talk := func() {
			for i, parts := range all {
				x := &taps[i]
				for _, p := range parts {
					for b := p.b; len(b) > 0; {
						n := len(b)
						if segment > 0 {
							n = min(n, segment)
						}
						if p.broker {
							for range x.FromBroker(b[:n]) {
								shown++
							}
						} else {
							for range x.FromClient(b[:n]) {
								shown++
							}
						}
						b = b[n:]
					}
				}
			}
		}
		if n := testenv.Allocations(10, talk); n > 0 {
			t.Errorf("segments of %d: %v allocations for %d messages", segment, n, shown)
		}
		for i := range taps {
			x := &taps[i]
			n := int(unsafe.Sizeof(*x)) + cap(x.inflight.entries)*int(unsafe.Sizeof(entry{}))
			for _, l := range []*backlog{&x.client.backlog, &x.broker.backlog, &x.early.backlog} {
				if l.block != nil {
					n += len(l.block.b)
				}
			}
			if n > 2048 {
				t.Errorf("an idle Tap has %d bytes", n)
			}
		}
	}
}

func BenchmarkTap(b *testing.B) {
	frames := 0
	var all [][]part
	for _, talk := range conversations(b) {
		all = append(all, partsOf(talk))
		frames += len(talk)
	}
	taps := make([]Tap, len(all))
	b.ReportAllocs()
	for b.Loop() {
		for i, parts := range all {
			for _, p := range parts {
				if p.broker {
					for range taps[i].FromBroker(p.b) {
					}
				} else {
					for range taps[i].FromClient(p.b) {
					}
				}
			}
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*frames), "ns/frame")
}

// FuzzTap passes in any bytes, with gaps. Messages that are shown can be read, and no byte is
// shown twice.
func FuzzTap(f *testing.F) {
	for i, talk := range conversations(f) {
		var program []byte
		for _, p := range partsOf(talk) {
			kind := byte(i % 4 * 4)
			if p.broker {
				kind |= 1
			}
			for len(p.b) > 0 {
				n := min(len(p.b), 200)
				program = append(append(program, kind, byte(n)), p.b[:n]...)
				p.b = p.b[n:]
			}
		}
		if len(program) < 3000 {
			f.Add(program)
		}
	}
	f.Fuzz(func(t *testing.T, program []byte) {
		x := Tap{Broken: len(program)&1 != 0}
		if len(program)&2 != 0 {
			x.Begin()
		}
		given, shown := 0, 0
		see := func(m *Message) {
			if shown += len(m.Body); m.Lost || x.Broken && m.Err != nil || !m.Key.HasVersion(m.Version) {
				return
			}
			l, err := layout.For(m.Key, m.Response, m.Version)
			if err == nil {
				_, err = l.Check(m.Body)
			}
			if err != nil {
				t.Fatalf("%v: %v", seenIn(m), err)
			}
		}
		for len(program) > 2 {
			kind, n := program[0], min(int(program[1]), len(program)-2)
			b := slices.Clone(program[2 : 2+n])
			program = program[2+n:]
			given += n
			switch kind % 32 {
			case 30:
				x.LostFromClient(n)
			case 31:
				x.LostFromBroker(n)
			case 28:
				x.LostFromClient(0)
			case 29:
				x.LostFromBroker(0)
			}
			from := x.FromClient
			if kind&1 == 1 {
				from = x.FromBroker
			}
			for m := range from(b) {
				see(m)
			}
			clear(b)
		}
		for m := range x.End() {
			see(m)
		}
		if client, broker := x.Skipped(); shown > given || client < 0 || broker < 0 {
			t.Fatalf("%d bytes shown of %d, %d and %d skipped", shown, given, client, broker)
		}
	})
}
