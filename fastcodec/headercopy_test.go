package fastcodec

import (
	"fmt"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestTagsCopyAfterAnyEditEqualsTheTags(t *testing.T) {
	mine := []byte("mine")
	tags := NewTags(section(tag(1, "one"), tag(2, "two")), 0)
	for name, edit := range map[string]func([]Tag) []Tag{
		"filter":       func(d []Tag) []Tag { return append(d[:0], d[1]) },
		"drop first":   func(d []Tag) []Tag { return d[1:] },
		"append":       func(d []Tag) []Tag { return append(d, Tag{3, mine}, Tag{4, mine}) },
		"assign data":  func(d []Tag) []Tag { d[0].Data = mine; return d },
		"assign slice": func([]Tag) []Tag { return []Tag{{3, mine}} },
	} {
		var request RequestHeaderData
		var response ResponseHeaderData
		var plain []Tag
		a, _, _ := ParseRequest(requestPayload(Metadata, 12, 7, []byte("app"), tags.section))
		b, _, _ := ParseResponse(append(make([]byte, 4), tags.section...), Metadata, 12)
		for range 3 {
			request.ClientID, plain = mine, tags.CopyTo(plain)
			a.CopyTo(&request)
			b.CopyTo(&response)
			for _, got := range []*[]Tag{&plain, &request.UnknownTags, &response.UnknownTags} {
				if fmt.Sprint(*got) != fmt.Sprint(tags.AppendTo(nil)) || string(mine) != "mine" || string(request.ClientID) != "app" {
					t.Fatalf("%s: tags %v, client id %q, the caller's slice %q", name, *got, request.ClientID, mine)
				}
				*got = edit(*got)
			}
		}
	}
}

func TestCopyIntoAnAssignedHeaderLeavesTheOriginal(t *testing.T) {
	a, _, _ := ParseRequest(requestPayload(Metadata, 12, 7, []byte("one"), []byte{0}))
	b, _, _ := ParseRequest(requestPayload(Metadata, 12, 7, []byte("two"), []byte{0}))
	var first RequestHeaderData
	a.CopyTo(&first)
	second := first
	if b.CopyTo(&second); string(first.ClientID) != "one" {
		t.Errorf("the original has client id %q", first.ClientID)
	}
}

func TestCopyIntoALocalResponseHeaderAllocatesNothing(t *testing.T) {
	h, _, _ := ParseResponse(make([]byte, 5), Metadata, 12)
	if n := testing.AllocsPerRun(10, func() { h.CopyTo(new(ResponseHeaderData)) }); n > 0 && !testenv.Race {
		t.Errorf("%v allocations", n)
	}
}
