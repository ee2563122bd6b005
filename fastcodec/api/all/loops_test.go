package all_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// eachFull calls each for every message with a value in every field. The view is parsed and copied
// to the struct.
func eachFull(t *testing.T, each func(m *conform.Message, c *conform.Codec)) {
	for _, m := range everyLayout(t) {
		v := m.Naive.Full()
		c := m.New()
		if err := c.View.Parse(m.Naive.Write(&v, nil), m.Version); err != nil {
			t.Fatal(err)
		}
		c.Copy()
		each(m, c)
	}
}

// TestAccessors: every accessor of every view, and every list by At and by All, has the
// value that the struct has.
func TestAccessors(t *testing.T) {
	eachFull(t, func(m *conform.Message, c *conform.Codec) {
		if err := conform.Accessors(c.View, c.Data); err != nil {
			t.Errorf("%v: %v", m, err)
		}
	})
}

// TestFlatLoops: a loop over Partitions visits what nested loops visit, in their order,
// and gives each partition its topic and its group.
func TestFlatLoops(t *testing.T) {
	loops := map[string]int{}
	eachFull(t, func(m *conform.Message, c *conform.Codec) {
		view := reflect.ValueOf(c.View)
		flat := view.MethodByName("Partitions")
		if !flat.IsValid() || flat.Type().Out(0).Kind() != reflect.Func {
			return
		}
		want := nested(view, flat.Type().Out(0).In(0).In(0), reflect.Value{}, reflect.Value{})
		i := 0
		for p := range flat.Call(nil)[0].Seq() {
			if i == len(want) {
				t.Fatalf("%v: more than %d partitions", m, i)
			}
			w := want[i]
			if p.Interface() != w.partition.Interface() {
				t.Errorf("%v: partition %d is another than in nested loops", m, i)
			}
			for _, name := range []string{"Topic", "TopicID"} {
				if of := w.topic; of.IsValid() && of.MethodByName(name).IsValid() {
					if got, want := p.MethodByName(name).Call(nil)[0], of.MethodByName(name).Call(nil)[0]; !reflect.DeepEqual(got.Interface(), want.Interface()) {
						t.Errorf("%v: partition %d: %s is %v, not %v", m, i, name, got, want)
					}
				}
			}
			if w.group.IsValid() {
				name := strings.TrimPrefix(w.group.Type().Name(), "Response")
				name = strings.TrimPrefix(name, "Request")
				if got := p.MethodByName(name).Call(nil)[0]; got.Interface() != w.group.Interface() {
					t.Errorf("%v: partition %d: another %s than in nested loops", m, i, name)
				}
			}
			i++
		}
		if i != len(want) || i == 0 {
			t.Errorf("%v: %d partitions, nested loops have %d", m, i, len(want))
		}
		loops[m.Schema.Name]++
	})
	if len(loops) < 60 {
		t.Errorf("only %d messages have flat loops", len(loops))
	}
}

// TestAddPartition: a flat loop visits what AddPartition has added. Partitions of one topic
// share a struct.
func TestAddPartition(t *testing.T) {
	type partition struct {
		topic string
		id    fastcodec.UUID
		index int32
	}
	want := []partition{{"a", fastcodec.UUID{Lo: 1}, 0}, {"a", fastcodec.UUID{Lo: 1}, 7}, {"b", fastcodec.UUID{Lo: 2}, 7}}
	tested := map[string]bool{}
	for _, m := range everyLayout(t) {
		c := m.New()
		data := reflect.ValueOf(c.Data)
		add := data.MethodByName("AddPartition")
		if !add.IsValid() {
			continue
		}
		small := m.Naive.Small() // with the defaults of the fields that this version lacks
		if err := c.View.Parse(m.Naive.Write(&small, nil), m.Version); err != nil {
			t.Fatal(err)
		}
		c.Copy()
		for _, p := range want {
			var args []reflect.Value
			for i := range add.Type().NumIn() {
				args = append(args, map[reflect.Type]reflect.Value{
					reflect.TypeFor[[]byte]():         reflect.ValueOf([]byte(p.topic)),
					reflect.TypeFor[fastcodec.UUID](): reflect.ValueOf(p.id),
					reflect.TypeFor[int32]():          reflect.ValueOf(p.index),
				}[add.Type().In(i)])
			}
			add.Call(args)
		}
		body, err := data.Interface().(fastcodec.Appender).AppendTo(nil, m.Version)
		if err == nil {
			err = c.View.Parse(body, m.Version)
		}
		if err != nil {
			t.Errorf("%v: %v", m, err)
			continue
		}
		var got []reflect.Value
		for p := range reflect.ValueOf(c.View).MethodByName("Partitions").Call(nil)[0].Seq() {
			got = append(got, p)
		}
		for i, p := range got[len(got)-len(want):] { // the first one is of the small message
			w, index := want[i], p.MethodByName("Partition").Call(nil)[0].Int()
			name, id := p.MethodByName("Topic"), p.MethodByName("TopicID")
			named := name.IsValid() && string(name.Call(nil)[0].Bytes()) == w.topic || id.IsValid() && id.Call(nil)[0].Interface() == w.id
			if !named || int32(index) != w.index {
				t.Errorf("%v: partition %d isn't %v", m, i, w)
			}
		}
		tested[m.Schema.Name] = true
	}
	if len(tested) < 50 {
		t.Errorf("only %d messages have AddPartition", len(tested))
	}
	var d produce.RequestData
	for _, p := range want {
		d.AddPartition([]byte(p.topic), p.id, p.index)
	}
	if len(d.Topics) != 2 {
		t.Errorf("%d topics, not 2", len(d.Topics))
	}
}

// visited is a partition as nested loops visit it.
type visited struct{ partition, topic, group reflect.Value }

// nested returns all views of a type in the arrays of v, and those that they stand in.
func nested(v reflect.Value, of reflect.Type, topic, group reflect.Value) (out []visited) {
	for i := range v.NumMethod() {
		m := v.Type().Method(i)
		if m.Type.NumIn() != 1 || m.Type.NumOut() != 1 || m.Type.Out(0).Kind() != reflect.Struct {
			continue
		}
		at, ok := m.Type.Out(0).MethodByName("At")
		if !ok || at.Type.Out(0).Kind() != reflect.Struct || at.Type.Out(0).NumMethod() == 0 {
			continue
		}
		list := v.Method(i).Call(nil)[0]
		for j := range int(list.MethodByName("Len").Call(nil)[0].Int()) {
			e := list.MethodByName("At").Call([]reflect.Value{reflect.ValueOf(j)})[0]
			if e.Type() == of {
				out = append(out, visited{e, topic, group})
			} else {
				out = append(out, nested(e, of, e, topic)...)
			}
		}
	}
	return out
}

// TestLoopsDoNotAllocate: not even with long bodies, which the compiler doesn't inline.
func TestLoopsDoNotAllocate(t *testing.T) {
	if buildAllocates {
		t.Skip("the race detector and the build tags allocate themselves: run the plain build")
	}
	m := byName(t)("FetchResponse", 16)
	v := m.Naive.Full()
	body := m.Naive.Write(&v, nil)
	resp := newFetch(t, body, 16)
	sum := 0
	if n := testenv.Allocations(10, func() {
		for p := range resp.Partitions() {
			sum += len(p.Topic()) + int(p.Partition()) + int(p.HighWatermark()) + len(p.Records()) + int(p.LastStableOffset()) + int(p.LogStartOffset())
			sum += int(p.ErrorCode()) + int(p.PreferredReadReplica()) + int(p.CurrentLeader().LeaderID()) + int(p.CurrentLeader().LeaderEpoch())
			sum += int(p.SnapshotID().EndOffset()) + int(p.DivergingEpoch().EndOffset()) + int(p.DivergingEpoch().Epoch()) + int(p.SnapshotID().Epoch())
			for a := range p.AbortedTransactions().All() {
				sum += int(a.ProducerID()) + int(a.FirstOffset())
			}
			sum += len(p.Topic()) + int(p.Partition()) + int(p.HighWatermark()) + len(p.Records()) + int(p.LastStableOffset()) + int(p.LogStartOffset())
		}
	}); n != 0 || sum == 0 {
		t.Errorf("%v allocations, sum %d", n, sum)
	}
}
