package all_test

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"runtime"
	"testing"
	"weak"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// reset calls Reset of a view or a struct.
func reset(viewOrStruct any) { viewOrStruct.(interface{ Reset() }).Reset() }

// frames notes bodies without keeping them alive.
type frames map[weak.Pointer[byte]]*conform.Message

// of returns a value as a body in memory of its own.
func (f frames) of(m *conform.Message, v conform.Value) []byte {
	const least = 64 // smaller objects can share their memory
	body := m.Naive.Write(&v, nil)
	frame := make([]byte, len(body)+least)
	f[weak.Make(&frame[0])] = m
	return frame[:copy(frame, body)]
}

// wantFreed fails if one of the bodies survives a collection while kept is alive.
func (f frames) wantFreed(t *testing.T, kept []*conform.Codec) {
	t.Helper()
	runtime.GC()
	alive := map[*conform.Message]bool{}
	for frame, m := range f {
		if frame.Value() != nil && !alive[m] {
			alive[m] = true
			t.Errorf("%v keeps a frame alive", m)
		}
	}
	runtime.KeepAlive(kept)
}

func mustParse(t *testing.T, view fastcodec.Message, body []byte, version int16) {
	t.Helper()
	if err := view.Parse(body, version); err != nil {
		t.Fatal(err)
	}
}

func TestViewKeepsNoFrameAfterResetOrFailure(t *testing.T) {
	bodies := frames{}
	var kept []*conform.Codec
	var failures []error
	for _, m := range everyLayout(t) {
		parsed, malformed, wrongVersion := m.New(), m.New(), m.New()
		kept = append(kept, parsed, malformed, wrongVersion)
		body := bodies.of(m, m.Naive.Full())
		for _, c := range []*conform.Codec{parsed, malformed, wrongVersion} {
			mustParse(t, c.View, body, m.Version)
		}
		reset(parsed.View)
		malformed.View.SetStrict(true)
		failures = append(failures, malformed.View.Parse(body[:len(body)+1], m.Version))
		failures = append(failures, wrongVersion.View.Parse(body, -1))
	}
	bodies.wantFreed(t, kept)
	runtime.KeepAlive(failures)
}

// Random messages differ in size, so the struct outgrows its arrays and leaves elements unused.
func TestStructKeepsNoFrameAfterReset(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	bodies := frames{}
	var kept []*conform.Codec
	for _, m := range everyLayout(t) {
		c := m.New()
		kept = append(kept, c)
		view, data := reflect.ValueOf(c.View), reflect.ValueOf(c.Data)
		for range 6 {
			mustParse(t, c.View, bodies.of(m, m.Naive.Random(random, false)), m.Version)
			invoke(view, "BorrowTo", data)
		}
		for i := 0; i < 6 && data.MethodByName("AddPartitionOf").IsValid(); i++ {
			if i%2 == 0 {
				reset(c.Data)
			}
			mustParse(t, c.View, bodies.of(m, m.Naive.Random(random, false)), m.Version)
			for p := range invoke(view, "Partitions")[0].Seq() {
				invoke(data, "AddPartitionOf", p)
			}
		}
		reset(c.View)
		reset(c.Data)
	}
	bodies.wantFreed(t, kept)
}

func TestParseAfterResetAllocatesNothing(t *testing.T) {
	if buildAllocates {
		t.Skip("the race detector and the build tags allocate themselves: run the plain build")
	}
	for _, m := range everyLayout(t) {
		v, view := m.Naive.Full(), m.New().View
		body := m.Naive.Write(&v, nil)
		n := testenv.Allocations(1, func() {
			reset(view)
			mustParse(t, view, body, m.Version)
		})
		if n > 0 {
			t.Errorf("%v: %d allocations", m, n)
		}
	}
}

func TestResetKeepsTheSettings(t *testing.T) {
	d := metadata.NewResponseData()
	d.Brokers = make([]metadata.ResponseBrokerData, 100)
	body, err := d.AppendTo(nil, 12)
	if err != nil {
		t.Fatal(err)
	}
	var strict, limited metadata.Response
	strict.SetStrict(true)
	mustParse(t, &strict, body, 12)
	strict.Reset()
	if err := strict.Parse(append(body, 0), 12); !errors.Is(err, fastcodec.ErrTrailing) {
		t.Errorf("a strict view returns %v after Reset", err)
	}
	limited.SetIndexLimit(50)
	limited.Reset()
	if err := limited.Parse(body, 12); !errors.Is(err, fastcodec.ErrIndexLimit) {
		t.Errorf("a view with a limit returns %v after Reset", err)
	}
}

func TestResetDropsAnIndexThatParseWouldDrop(t *testing.T) {
	d := produce.NewRequestData()
	d.Topics = make([]produce.RequestTopicData, 300_000)
	body, err := d.AppendTo(nil, 12)
	if err != nil {
		t.Fatal(err)
	}
	var view produce.Request
	words := reflect.ValueOf(&view).Elem().FieldByName("c").FieldByName("Index")
	mustParse(t, &view, body, 12)
	before := words.Len()
	view.Reset()
	if words.Len() > 0 {
		t.Errorf("the index has %d words after Reset, and had %d", words.Len(), before)
	}
}
