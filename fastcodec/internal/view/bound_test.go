package view

import (
	"testing"

	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/slots"
)

// singleWords returns the index words of the struct in a field, unless that is an array.
func singleWords(f *slots.Field) int {
	if f.Layout != slots.One {
		return 0
	}
	return f.Struct.Words + nestedWords(f.Struct)
}

// nestedWords returns the index words of the untagged structs in s that aren't elements.
func nestedWords(s *slots.Struct) (n int) {
	for _, f := range s.Fields {
		if !f.Schema.IsTagged() {
			n += singleWords(f)
		}
	}
	return n
}

// The comment of ErrIndexLimit and the error's text tell users how much to allow per element.
func TestNoElementNeedsMoreOfALimitThanTheErrorSays(t *testing.T) {
	apis, err := schema.Load()
	if err != nil {
		t.Fatal(err)
	}
	check := func(name string, words int) {
		if words > limitPerElement {
			t.Errorf("%s takes %d words", name, words)
		}
	}
	for _, api := range apis {
		for _, m := range api.Messages {
			index := slots.Of(m)
			check(m.Name, firstEntry+nestedWords(index.Root))
			for _, s := range index.Structs {
				for _, f := range s.Fields {
					if f.Layout == slots.Structs {
						check(m.Name+" "+f.Schema.Name, f.Struct.Words+nestedWords(f.Struct))
					}
					if f.Schema.IsTagged() {
						check(m.Name+" tag "+f.Schema.Name, s.TagWords+singleWords(f))
					}
				}
			}
		}
	}
}
