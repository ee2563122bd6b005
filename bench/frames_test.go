package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/all"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

type frame struct{ sample.Frame }

// views has one view per message, as a program would.
var views = func() (v [128][2]fastcodec.Message) {
	for key := range fastcodec.APIKeys() {
		v[key] = [2]fastcodec.Message{all.Request(key).View, all.Response(key).View}
	}
	return v
}()

// view returns the view of the frame's message.
func (f *frame) view() fastcodec.Message {
	if f.Response {
		return views[f.Key&127][1]
	}
	return views[f.Key&127][0]
}

// parse parses the frame's body.
func (f *frame) parse() { must(f.view().Parse(f.Body, f.Version)) }

// codec returns a new codec for the frame's message.
func (f *frame) codec() *all.Codec {
	if f.Response {
		return all.Response(f.Key)
	}
	return all.Request(f.Key)
}

// data returns the frame as one of our structs.
func (f *frame) data() fastcodec.Appender {
	c := f.codec()
	must(c.View.Parse(f.Body, f.Version))
	c.Borrow()
	return c.Data
}

// comparableFrames returns the frames that both codecs read and write alike, and notes how many
// those are.
func comparableFrames(b *testing.B, kind string, all []sample.Frame) (frames []frame) {
	for _, in := range all {
		if f := (frame{in}); f.alike() {
			frames = append(frames, f)
		}
	}
	if len(frames) == 0 {
		b.Fatalf("none of %d frames is one that kafkawire and kmsg know", len(all))
	}
	fmt.Print(note{"Inputs", fmt.Sprintf("%d of %d %s frames are used.", len(frames), len(all), kind)})
	return frames
}

// alike reports whether both codecs read the body, and write the same bytes again.
func (f *frame) alike() bool {
	k := newKmsg(f)
	if k == nil || k.MaxVersion() < f.Version || !f.Key.HasVersion(f.Version) || f.view().Parse(f.Body, f.Version) != nil {
		return false
	}
	again, err := f.data().AppendTo(nil, f.Version)
	return err == nil && bytes.Equal(again, f.Body) && k.ReadFrom(f.Body) == nil && bytes.Equal(k.AppendTo(nil), f.Body)
}

// shuffled returns reference frames of all messages and versions, in random order.
func shuffled(b *testing.B) []frame {
	all, err := sample.Vectors()
	if err != nil {
		b.Fatal(err)
	}
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return comparableFrames(b, "shuffled", all)
}

// responses returns small and large responses without records.
func responses() []frame {
	frames := []frame{{sample.SmallQuorum()}, {sample.Quorum3x5x5()}, {sample.Metadata10x12()}, {sample.Metadata100x10()}}
	for i, name := range []string{"DescribeQuorum", "DescribeQuorum 2KB", "Metadata", "Metadata 46KB"} {
		frames[i].Name = name
	}
	return frames
}

func (f *frame) input() input { return input{name: f.Name, bytes: len(f.Body)} }

func framesInput(name string, frames []frame) input {
	in := input{name: name, item: "frame", items: len(frames)}
	for _, f := range frames {
		in.bytes += len(f.Payload)
	}
	return in
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
