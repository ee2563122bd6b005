package main

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

// BenchmarkParseCompared checks and indexes a body. kmsg reads it into a struct.
func BenchmarkParseCompared(b *testing.B) {
	for _, f := range responses() {
		must(verify(readSides(&f, true), 0))
		compare(b, f.input(), readSides(&f, false))
	}
	compareShuffled(b, (*frame).parse)
}

// BenchmarkRead parses a body into a view that is reused, and reads every field.
func BenchmarkRead(b *testing.B) {
	for _, f := range responses() {
		compare(b, f.input(), readSides(&f, true))
	}
}

// BenchmarkLayoutCheck checks bodies by key and version, without generated code.
func BenchmarkLayoutCheck(b *testing.B) {
	compareShuffled(b, func(f *frame) {
		m, err := layout.For(f.Key, f.Response, f.Version)
		must(err)
		_, err = m.Check(f.Body)
		must(err)
	})
}

// readSides parse a Metadata or DescribeQuorum response, and read all of its fields or none.
// "plain kmsg" has a new struct for each. "reused kmsg" keeps one, and doesn't copy strings.
func readSides(f *frame, allFields bool) []side {
	if f.Key == fastcodec.Metadata {
		return readMetadataSides(f, allFields)
	}
	return readQuorumSides(f, allFields)
}

func readMetadataSides(f *frame, allFields bool) []side {
	m, reused := new(metadata.Response), kmsg.NewPtrMetadataResponse()
	reused.Version = f.Version
	use := func(k *kmsg.MetadataResponse) {
		sink = uint64(len(k.Topics))
		if allFields {
			sink = kmsgMetadata(k)
		}
	}
	return []side{
		{kafkawire, func() {
			must(m.Parse(f.Body, f.Version))
			sink = uint64(m.Topics().Len())
			if allFields {
				sink = sample.ReadMetadata(m)
			}
		}},
		{"plain kmsg", func() {
			k := kmsg.NewPtrMetadataResponse()
			k.Version = f.Version
			must(k.ReadFrom(f.Body))
			use(k)
		}},
		{"reused kmsg", func() {
			must(reused.UnsafeReadFrom(f.Body))
			use(reused)
		}},
	}
}

func readQuorumSides(f *frame, allFields bool) []side {
	m, reused := new(describequorum.Response), kmsg.NewPtrDescribeQuorumResponse()
	reused.Version = f.Version
	use := func(k *kmsg.DescribeQuorumResponse) {
		sink = uint64(len(k.Topics))
		if allFields {
			sink = kmsgQuorum(k)
		}
	}
	return []side{
		{kafkawire, func() {
			must(m.Parse(f.Body, f.Version))
			sink = uint64(m.Topics().Len())
			if allFields {
				sink = sample.ReadQuorum(m)
			}
		}},
		{"plain kmsg", func() {
			k := kmsg.NewPtrDescribeQuorumResponse()
			k.Version = f.Version
			must(k.ReadFrom(f.Body))
			use(k)
		}},
		{"reused kmsg", func() {
			must(reused.UnsafeReadFrom(f.Body))
			use(reused)
		}},
	}
}

// compareShuffled compares a function with kmsg's fastest way to read. That both codecs read the
// same values has been checked by writing them again.
func compareShuffled(b *testing.B, ours func(*frame)) {
	frames := shuffled(b)
	each := func(read func(*frame)) func() {
		return func() {
			for i := range frames {
				read(&frames[i])
				sink++
			}
		}
	}
	theirs := func(f *frame) { must(newKmsg(f).UnsafeReadFrom(f.Body)) }
	compare(b, framesInput("shuffled", frames), withKmsg(each(ours), each(theirs)))
}
