package fastcodec_test

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func parsedTags(data ...string) fastcodec.Tags {
	var list []fastcodec.Tag
	for i, d := range data {
		list = append(list, fastcodec.Tag{Number: uint32(7 + i), Data: []byte(d)})
	}
	tags, _ := fastcodec.ConsumeTags(fastcodec.AppendTags(nil, list))
	return tags
}

func parsedHeader(t *testing.T, d fastcodec.RequestHeaderData) *fastcodec.RequestHeader {
	d.Key, d.Version = fastcodec.Metadata, 12
	payload, err := fastcodec.AppendRequestHeader(nil, &d)
	if err != nil {
		t.Fatal(err)
	}
	h, _, err := fastcodec.ParseRequest(payload)
	if err != nil {
		t.Fatal(err)
	}
	return &h
}

func TestTagsCopyToFillsADstThatHasRoom(t *testing.T) {
	tags, mine := parsedTags("trace", "span"), []byte("the caller's")
	for name, dst := range map[string][]fastcodec.Tag{
		"exact":          make([]fastcodec.Tag, 2),
		"longer":         make([]fastcodec.Tag, 5),
		"capacity":       make([]fastcodec.Tag, 0, 2),
		"with data":      {{Data: mine}, {Data: mine[:0]}},
		"earlier result": parsedTags("a", "b").CopyTo(nil),
		"appended to":    append(parsedTags("a").CopyTo(nil), fastcodec.Tag{Data: mine}),
	} {
		got := tags.CopyTo(dst)
		if !reflect.DeepEqual(got, tags.AppendTo(nil)) || &got[0] != &dst[:1][0] || string(mine) != "the caller's" {
			t.Errorf("%s: result %v, dst %v, the caller's data %q", name, got, dst[:2], mine)
		}
		if n := testenv.Allocations(1, func() { tags.CopyTo(dst) }); n > 0 && !testenv.Race {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}

func TestTagsCopyToLeavesDataThatWasMoved(t *testing.T) {
	dst := parsedTags("one", "two").CopyTo(nil)
	clone, first := slices.Clone(dst), dst[0].Data
	parsedTags("new", "new").CopyTo(clone)
	dst[0].Data, dst[1].Data = nil, first
	second := parsedTags("one", "two").CopyTo(dst)[1].Data
	dst[1].Data = second[1:]
	if parsedTags("x", "y").CopyTo(dst); string(first) != "one" || string(second) != "two" {
		t.Errorf("kept %q and %q", first, second)
	}
}

func TestCopiedHeaderEqualsItsLiteral(t *testing.T) {
	for _, want := range []fastcodec.RequestHeaderData{
		{},
		{CorrelationID: 5, ClientID: []byte("c")},
		{ClientID: bytes.Repeat([]byte("c"), fastcodec.MaxString)},
		{UnknownTags: []fastcodec.Tag{{Number: 7, Data: []byte("trace")}, {Number: 8}}},
	} {
		want.Key, want.Version = fastcodec.Metadata, 12
		var got fastcodec.RequestHeaderData
		for range 2 {
			parsedHeader(t, want).CopyTo(&got)
			var viaJSON, viaGob fastcodec.RequestHeaderData
			var buf bytes.Buffer
			text, err := json.Marshal(got)
			if err := errors.Join(err, json.Unmarshal(text, &viaJSON), gob.NewEncoder(&buf).Encode(got), gob.NewDecoder(&buf).Decode(&viaGob)); err != nil {
				t.Fatal(err)
			}
			for name, d := range map[string]fastcodec.RequestHeaderData{"the literal": want, "itself after JSON": viaJSON, "itself after gob": viaGob} {
				if !reflect.DeepEqual(got, d) {
					t.Errorf("%.100s differs from %s", fmt.Sprint(got), name)
				}
			}
		}
	}
	for field := range reflect.TypeFor[fastcodec.RequestHeaderData]().Fields() {
		if !field.IsExported() {
			t.Errorf("go-cmp panics at the unexported field %s", field.Name)
		}
	}
}

func TestCopyingIntoAHeaderReusesItsMemory(t *testing.T) {
	var d fastcodec.RequestHeaderData
	for _, size := range []int{1, 16, 17, 1000, fastcodec.MaxString} {
		id := []byte(strings.Repeat("c", size))
		h := parsedHeader(t, fastcodec.RequestHeaderData{ClientID: id, UnknownTags: []fastcodec.Tag{{Number: 7, Data: id}}})
		h.CopyTo(&d)
		before, tag := &d.ClientID[0], &d.UnknownTags[0].Data[0]
		parsedHeader(t, fastcodec.RequestHeaderData{ClientID: []byte{}}).CopyTo(&d)
		if h.CopyTo(&d); &d.ClientID[0] != before || &d.UnknownTags[0].Data[0] != tag {
			t.Errorf("size %d: the copy is in new memory", size)
		}
	}
}

// A new header may get the address of one that was freed.
func TestCopyingIntoCopiesOfAHeaderLeavesItAfterCollections(t *testing.T) {
	one, two := parsedHeader(t, fastcodec.RequestHeaderData{ClientID: []byte("one")}), parsedHeader(t, fastcodec.RequestHeaderData{ClientID: []byte("two")})
	filled := func(h *fastcodec.RequestHeader, d fastcodec.RequestHeaderData) fastcodec.RequestHeaderData {
		h.CopyTo(&d)
		return d
	}
	first := filled(one, fastcodec.RequestHeaderData{})
	for range 5 {
		runtime.GC()
		for range 5000 {
			filled(two, first)
		}
	}
	if string(first.ClientID) != "one" {
		t.Errorf("the original has client id %q", first.ClientID)
	}
}

func TestCopyingIntoAHeaderLeavesAssignedTags(t *testing.T) {
	h := parsedHeader(t, fastcodec.RequestHeaderData{UnknownTags: parsedTags("new").AppendTo(nil)})
	var other fastcodec.RequestHeaderData
	parsedHeader(t, fastcodec.RequestHeaderData{UnknownTags: parsedTags("old", "old", "old").AppendTo(nil)}).CopyTo(&other)
	for name, mine := range map[string][]fastcodec.Tag{"a copy": parsedTags("old", "old").CopyTo(nil), "another header's": other.UnknownTags} {
		d := fastcodec.RequestHeaderData{UnknownTags: mine}
		if h.CopyTo(&d); string(mine[0].Data) != "old" || string(d.UnknownTags[0].Data) != "new" {
			t.Errorf("%s: the caller's tags are %v, the header's %v", name, mine, d.UnknownTags)
		}
	}
}
