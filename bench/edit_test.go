package main

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/api/all"
)

// BenchmarkEdit parses recorded bodies, borrows each into a struct, and writes that. kmsg reads them
// with UnsafeReadFrom. Both sides keep one buffer, and their values for each version of a message.
func BenchmarkEdit(b *testing.B) {
	compareEdits(b, func(f *frame) string {
		switch {
		case len(f.Body) < 16:
			return "bodies of 0 to 15 bytes"
		case len(f.Body) < 64:
			return "bodies of 16 to 63 bytes"
		}
		return "bodies of 64 bytes or more"
	})
}

// BenchmarkEachVersion is like BenchmarkEdit, with a row for each version of a message.
func BenchmarkEachVersion(b *testing.B) { compareEdits(b, versionName) }

// versionName returns the frame's name without its size, such as "Fetch request v12".
func versionName(f *frame) string {
	name, _, _ := strings.Cut(f.Name, ",")
	return name
}

// compareEdits runs a comparison for each result of rowOf, on the frames that have it.
func compareEdits(b *testing.B, rowOf func(*frame) string) {
	rows := map[string][]frame{}
	for _, f := range recorded(b) {
		name := rowOf(&f)
		rows[name] = append(rows[name], f)
	}
	buf := make([]byte, 0, 1<<20)
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		edits := newEdits(rows[name])
		in := input{name: name, item: "body", items: len(edits), cpu: true}
		for _, e := range edits {
			if !bytes.Equal(e.ours(buf), e.Body) {
				b.Fatalf("%s is written differently", e.Name)
			}
			in.bytes += len(e.Body)
		}
		compare(b, in, []side{
			{kafkawire, func() {
				for i := range edits {
					sink += 1 + uint64(len(edits[i].ours(buf))) // a body can be empty
				}
			}},
			{"reused kmsg", func() {
				for i := range edits {
					sink += 1 + uint64(len(edits[i].theirs(buf)))
				}
			}},
		})
	}
}

// edit is a frame with the values that both codecs keep for its version of the message.
type edit struct {
	*frame
	codec *all.Codec
	kmsg  kmsgMessage
}

// newEdits returns the edits of the frames that reused kmsg writes unchanged, pass after pass. Its
// struct can keep an earlier message's value where the next one has null, or lacks a tagged field.
func newEdits(frames []frame) (edits []edit) {
	kept := map[string]edit{}
	for i := range frames {
		f := &frames[i]
		e, ok := kept[versionName(f)]
		if !ok {
			e = newEdit(f)
			kept[versionName(f)] = e
		}
		e.frame = f
		e.theirs(nil)
		edits = append(edits, e)
	}
	for before := -1; before != len(edits); {
		before = len(edits)
		edits = slices.DeleteFunc(edits, func(e edit) bool { return !bytes.Equal(e.theirs(nil), e.Body) })
	}
	return edits
}

func newEdit(f *frame) edit { return edit{f, f.codec(), newKmsg(f)} }

func (e *edit) ours(dst []byte) []byte {
	must(e.codec.View.Parse(e.Body, e.Version))
	e.codec.Borrow()
	dst, err := e.codec.Data.AppendTo(dst, e.Version)
	must(err)
	return dst
}

func (e *edit) theirs(dst []byte) []byte {
	must(e.kmsg.UnsafeReadFrom(e.Body))
	return e.kmsg.AppendTo(dst)
}
