package partial_test

import (
	"math"
	"reflect"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/all"
	"github.com/kafkawire/kafkawire/fastcodec/api/joingroup"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/fastcodec/internal/partial"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

// textCounter adds up the strings of a body.
type textCounter struct{ bytes int }

func (*textCounter) Open(*layout.Node)  {}
func (*textCounter) Close(*layout.Node) {}

func (c *textCounter) Leaf(n *layout.Node) {
	if n.Kind == layout.String {
		c.bytes += len(n.Content)
	}
}

// A view counts each element as 128 bytes, and the largest ones as up to four times as many.
func TestElementsAreThoseOfTheBoundOfParse(t *testing.T) {
	frames, err := sample.Vectors()
	if err != nil {
		t.Fatal(err)
	}
	exact := 0
	for _, f := range frames {
		codec := all.Request(f.Key)
		if f.Response {
			codec = all.Response(f.Key)
		}
		m, err := partial.For(f.Key, f.Response, f.Version)
		if err != nil || codec.View.Parse(f.Body, f.Version) != nil {
			continue
		}
		description, err := schema.ByName(m.Name())
		if err != nil {
			t.Fatal(err)
		}
		var whole message.Builder
		whole.Struct(message.New(description, f.Version))
		program := whole.Program()
		cost := int(reflect.ValueOf(codec.View).Elem().FieldByName("c").FieldByName("Cost").Int())
		w := message.Weigh(f.Body, program, !f.Response, math.MaxInt)
		if cost < 128*w.Elements || cost > 4*128*w.Elements {
			t.Errorf("%s: %d elements, and a cost of %d", f.Name, w.Elements, cost)
		}
		if cost > 0 && cost == 128*w.Elements {
			exact++
		}
		var text textCounter
		if m.Walk(f.Body, &text); w.Text != text.bytes {
			t.Errorf("%s: %d bytes of text, want %d", f.Name, w.Text, text.bytes)
		}
		for n := range min(len(f.Body), 200) {
			if cut := message.Weigh(f.Body[:n:n], program, !f.Response, math.MaxInt); cut.Elements > w.Elements {
				t.Errorf("%s: %d elements in the first %d bytes, and %d in all", f.Name, cut.Elements, n, w.Elements)
			}
		}
	}
	if exact < 500 {
		t.Errorf("only %d of %d bodies have exactly the cost of their view", exact, len(frames))
	}
}

func TestRecordsNeedNoWorkAndSubscriptionsMay(t *testing.T) {
	var records produce.RequestData
	records.AddPartition([]byte("topic"), fastcodec.UUID{}, 0).Records = make([]byte, 1000)
	join := joingroup.RequestData{GroupID: []byte("g"), Protocols: []joingroup.RequestProtocolData{{Metadata: make([]byte, 1000)}}}
	for _, test := range []struct {
		req            fastcodec.Appender
		sure, possible int64
	}{
		{&records, 2*640 + 5*6, 2*640 + 5*6},
		{&join, 640 + 6, 640 + 6 + 32_000},
	} {
		for _, version := range []int16{5, 9} {
			body, err := test.req.AppendTo(nil, version)
			if err != nil {
				t.Fatal(err)
			}
			m, _ := partial.For(test.req.APIKey(), false, version)
			if sure, possible := m.Work(body, 1<<30); sure != test.sure || possible != test.possible {
				t.Errorf("%v v%d: got %d and %d, want %d and %d", test.req.APIKey(), version, sure, possible, test.sure, test.possible)
			}
		}
	}
}
