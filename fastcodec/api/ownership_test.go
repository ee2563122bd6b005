package api_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"weak"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/envelope"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

var noID fastcodec.UUID

func reparse(t *testing.T, m fastcodec.Message, d fastcodec.Appender, version int16) {
	t.Helper()
	body, err := d.AppendTo(nil, version)
	if err == nil {
		err = m.Parse(body, version)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// produceTo returns a request with one partition per name, whose records are that name.
func produceTo(t *testing.T, topics ...string) *produce.Request {
	var d produce.RequestData
	for _, name := range topics {
		d.AddPartition([]byte(name), noID, 0).Records = []byte(name)
	}
	m := new(produce.Request)
	reparse(t, m, &d, 9)
	return m
}

func wantTopics(t *testing.T, topics []produce.RequestTopicData, want string) {
	t.Helper()
	var got []string
	for _, topic := range topics {
		for _, p := range topic.Partitions {
			got = append(got, fmt.Sprintf("%s=%s", topic.Topic, p.Records))
		}
	}
	if strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func addAll(d *produce.RequestData, m *produce.Request) {
	for p := range m.Partitions() {
		d.AddPartitionOf(p)
	}
}

func TestCopyOutlivesTheFrame(t *testing.T) {
	var d produce.RequestData
	m := produceTo(t, "orders")
	m.CopyTo(&d)
	clear(m.Body())
	wantTopics(t, d.Topics, "orders=orders")
}

func TestCopyAfterFilterKeepsRecordsInTheirTopics(t *testing.T) {
	var d, fresh produce.RequestData
	produceTo(t, "denied", "public", "other").CopyTo(&d)
	d.Topics = append(d.Topics[:0], d.Topics[1])
	next := produceTo(t, "public", "salaries")
	next.CopyTo(&d)
	wantTopics(t, d.Topics, "public=public salaries=salaries")
	if next.CopyTo(&fresh); !reflect.DeepEqual(d, fresh) {
		t.Errorf("reflect.DeepEqual tells %v from %v", d, fresh)
	}
}

func TestArraysOfAddPartitionOutliveTheNextCopy(t *testing.T) {
	var d produce.RequestData
	for range 3 {
		d.Topics = d.Topics[:0]
		d.AddPartition([]byte("kept"), noID, 0).Records = []byte("mine")
		kept := d.Topics
		produceTo(t, "a", "b").CopyTo(&d)
		wantTopics(t, kept, "kept=mine")
	}
}

func TestCopiesOfOneStructGrowApart(t *testing.T) {
	var a produce.RequestData
	a.Reset()
	a.AddPartition([]byte("t"), noID, 0)
	b, c := a, a
	b.AddPartition(a.Topics[0].Topic, noID, 1).Records = []byte("b")
	addAll(&c, produceTo(t, "t", "c"))
	addAll(&a, produceTo(t, "a"))
	wantTopics(t, a.Topics, "t= a=a")
	wantTopics(t, b.Topics, "t= t=b")
	wantTopics(t, c.Topics, "t= t=t c=c")
}

func TestCopyFromBytesInTheStructEqualsTheMessage(t *testing.T) {
	for _, refill := range []func(*envelope.Request, *envelope.RequestData){(*envelope.Request).CopyTo, (*envelope.Request).BorrowTo} {
		var m envelope.Request
		var d envelope.RequestData
		reparse(t, &m, &envelope.RequestData{RequestData: []byte("inner"), ClientHostAddress: []byte("host")}, 0)
		reparse(t, &m, &envelope.RequestData{RequestData: m.Body()}, 0)
		m.CopyTo(&d)
		if err := m.Parse(d.RequestData, 0); err != nil {
			t.Fatal(err)
		}
		if refill(&m, &d); string(d.RequestData) != "inner" || string(d.ClientHostAddress) != "host" {
			t.Errorf("got %+v", d)
		}
	}
}

func TestMergeNamesEachTopicOnceDespiteEdits(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var d produce.RequestData
	for step := range 6000 {
		name := fmt.Sprint(r.IntN(step%1000/4 + 1))
		isIt := func(t produce.RequestTopicData) bool { return string(t.Topic) == name }
		switch n := len(d.Topics); {
		case step%1000 == 0:
			d.Reset()
		case r.IntN(4) == 0:
			d.Topics = slices.DeleteFunc(d.Topics, isIt)
		case r.IntN(8) == 0:
			r.Shuffle(n, reflect.Swapper(d.Topics))
		case r.IntN(4) == 0 && !slices.ContainsFunc(d.Topics, isIt):
			d.AddPartition([]byte(name), noID, 0)
		default:
			p := d.AddPartitionOf(produceTo(t, name).Topics().At(0).Partitions().At(0))
			i := slices.IndexFunc(d.Topics, isIt)
			if all := d.Topics[i].Partitions; p != &all[len(all)-1] {
				t.Fatalf("step %d: the partition isn't in the first topic %s", step, name)
			}
		}
	}
}

func TestStructKeepsASmallMultipleOfOneMessage(t *testing.T) {
	testenv.Load(t)
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	for name, refill := range map[string]func(*produce.Request, *produce.RequestData){
		"CopyTo":   (*produce.Request).CopyTo,
		"BorrowTo": (*produce.Request).BorrowTo,
		"Reset":    func(m *produce.Request, d *produce.RequestData) { d.Reset(); addAll(d, m) },
		"no Reset": func(m *produce.Request, d *produce.RequestData) { d.Topics = d.Topics[:0]; addAll(d, m) },
	} {
		before, d := heap(), new(produce.RequestData)
		for large := 200; large > 0; large-- { // the large topic moves, and leaves old elements after it
			names := slices.Repeat([]string{strings.Repeat("x", 60)}, 500)
			for i := range large {
				names = slices.Insert(names, i, fmt.Sprint(i))
			}
			refill(produceTo(t, names...), d)
		}
		if kept := heap() - before; kept > 3<<20 || name != "no Reset" && kept > 400<<10 {
			t.Errorf("%s: %d bytes for messages of 35 kB", name, kept)
		}
		runtime.KeepAlive(d)
	}
}

func TestBorrowedBatchesAreJoinedUntilRecordsIsAssigned(t *testing.T) {
	for _, version := range []int16{11, 12} {
		var d fetch.ResponseData
		var m fetch.Response
		p := d.AddPartition([]byte("t"), noID, 0)
		for i, want := range [][]byte{[]byte("onetwo"), nil, {}, []byte("other")} {
			if p.BorrowRecords([][]byte{[]byte("one"), nil, []byte("two")}); i > 0 {
				p.Records = want
			}
			reparse(t, &m, &d, version)
			if got := m.Topics().At(0).Partitions().At(0).Records(); !reflect.DeepEqual(got, want) {
				t.Errorf("v%d: got %q, want %q", version, got, want)
			}
		}
	}
}

func TestWritingBorrowedBytesAfterReleasePanics(t *testing.T) {
	if !life.Debug {
		t.Skip("found with the build tag kafkawiredebug only")
	}
	stream, _ := fastcodec.AppendFrame(nil, produceTo(t, "a topic with a long name").Body())
	frame, err := fastcodec.NewReader(bytes.NewReader(stream), fastcodec.Limits{}).Next()
	var m produce.Request
	if err != nil || m.Parse(frame.Payload(), 9) != nil {
		t.Fatal("not parsed: ", err)
	}
	var copied, reset, borrowed, added, assigned produce.RequestData
	var served fetch.ResponseData
	m.CopyTo(&copied)
	m.BorrowTo(&reset)
	reset.Reset()
	m.BorrowTo(&borrowed)
	addAll(&added, &m)
	records := added.Topics[0].Partitions[0].Records
	added.Topics[0].Partitions, borrowed.Topics[0].Partitions = nil, nil // the name is enough
	assigned.AddPartition(nil, noID, 0).Records = records
	served.AddPartition(nil, noID, 0).BorrowRecords([][]byte{records})
	frame.Release()
	for i, d := range []fastcodec.Appender{&copied, &reset, &borrowed, &added, &assigned, &served} {
		func() {
			defer func() {
				if p := recover(); strings.Contains(fmt.Sprint(p), "after release") != (i >= 2) {
					t.Errorf("struct %d: panic %v", i, p)
				}
			}()
			d.AppendTo(nil, 9)
		}()
	}
}

func TestArraysThatWereHandedOnSurviveTheNextCopy(t *testing.T) {
	var d produce.RequestData
	produceTo(t, "a").CopyTo(&d)
	d.Topics[0].Partitions = d.Topics[0].Partitions[:0]
	d.AddPartition([]byte("a"), noID, 7).Records = []byte("mine")
	kept := d.Topics[0].Partitions
	d.Topics = nil
	if produceTo(t, "salaries").CopyTo(&d); string(kept[0].Records) != "mine" {
		t.Errorf("the kept partition has %q", kept[0].Records)
	}

	var header fastcodec.RequestHeaderData
	var ids [][]byte
	for _, id := range [][]byte{[]byte("alice"), []byte("bobby")} {
		frame, _ := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Version: 9, ClientID: id, UnknownTags: []fastcodec.Tag{{Number: 9, Data: id}}}, &d)
		h, _, _ := fastcodec.ParseRequest(frame[fastcodec.SizePrefix:])
		h.CopyTo(&header)
		ids = append(ids, header.ClientID, header.UnknownTags[0].Data)
		header.ClientID, header.UnknownTags = nil, nil
	}
	if got := fmt.Sprintf("%s", ids); got != "[alice alice bobby bobby]" {
		t.Errorf("the kept headers have %s", got)
	}
}

func TestNewestTopicIsFoundAfterFilterAndSort(t *testing.T) {
	var d produce.RequestData
	add := func(topic string) {
		for p := range produceTo(t, topic).Partitions() {
			d.AddPartitionOf(p)
		}
	}
	for i := range 40 {
		add(fmt.Sprintf("t%02d", i))
	}
	add("a")
	d.Topics = slices.Delete(d.Topics, 5, 6)
	slices.SortFunc(d.Topics, func(a, b produce.RequestTopicData) int { return bytes.Compare(a.Topic, b.Topic) })
	if add("a"); len(d.Topics) != 40 {
		t.Errorf("%d topics, want 40", len(d.Topics))
	}
}

func TestTopicRenamedBetweenMessagesIsNamedOnce(t *testing.T) {
	for _, n := range []int{10, 40, 4000} {
		var d produce.RequestData
		addAll(&d, produceTo(t, numbered(n)...))
		d.Topics[5].Topic = []byte("renamed")
		if addAll(&d, produceTo(t, "1", "renamed")); len(d.Topics) != n {
			t.Errorf("%d topics, want %d", len(d.Topics), n)
		}
	}
}

func numbered(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint(i))
	}
	return names
}

func TestResetAfterFilterKeepsNoFrameAlive(t *testing.T) {
	for _, n := range []int{3, 400} {
		var d produce.RequestData
		addAll(&d, produceTo(t, numbered(n)...))
		d.Reset()
		addAll(&d, produceTo(t, numbered(n)...))
		frame := weak.Make(&d.Topics[0].Topic[0])
		d.Topics = d.Topics[:1]
		d.Reset()
		if runtime.GC(); frame.Value() != nil {
			t.Errorf("the frame with %d topics is alive", n)
		}
		runtime.KeepAlive(&d)
	}
}

// A partition of a Produce response usually has only numbers. Here its message and a tag refer to the frame.
func TestResetKeepsNoFrameAliveHoweverItWasBorrowed(t *testing.T) {
	var own, d produce.ResponseData
	var served fetch.ResponseData
	var m produce.Response
	p := own.AddPartition([]byte("t"), noID, 0)
	p.ErrorMessage, p.UnknownTags = make([]byte, 64), []fastcodec.Tag{{Number: 9, Data: []byte("x")}}
	merge := func() { d.AddPartitionOf(m.Topics().At(0).Partitions().At(0)) }
	for name, borrow := range map[string]func(){
		"BorrowTo":             func() { m.BorrowTo(&d) },
		"AddPartitionOf":       merge,
		"after AddPartition":   func() { d.AddPartition([]byte("t"), noID, 1); merge() },
		"after CopyTo":         func() { m.CopyTo(&d); merge() },
		"a merge of two":       func() { merge(); reparse(t, &m, &own, 9); merge() },
		"BorrowTo, then merge": func() { m.BorrowTo(&d); reparse(t, &m, &own, 9); merge() },
		"BorrowRecords":        func() { served.AddPartition(nil, noID, 0).BorrowRecords([][]byte{m.Body()}) },
	} {
		d, served = produce.ResponseData{}, fetch.ResponseData{}
		d.Reset()
		served.Reset()
		reparse(t, &m, &own, 9)
		first := weak.Make(&m.Body()[0])
		borrow()
		last := weak.Make(&m.Body()[0])
		m.Reset()
		d.Reset()
		served.Reset()
		runtime.GC()
		if first.Value() != nil || last.Value() != nil {
			t.Errorf("%s: a frame is alive", name)
		}
		runtime.KeepAlive([]fastcodec.Appender{&d, &served})
	}
}
