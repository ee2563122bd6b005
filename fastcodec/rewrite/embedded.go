package rewrite

import (
	"encoding/binary"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// embedded is a message in a bytes field, after its int16 version: what the members of
// a consumer group tell each other.
type embedded struct {
	schema   *schema.Message
	test     test
	versions []embeddedVersion // from 0 on
}

type embeddedVersion struct {
	edited, unedited *message.Program
}

// embed compiles all versions of an embedded message.
func (c *compiler) embed(name string, t test) *embedded {
	m, err := schema.ByName(name)
	if err != nil || m.Valid.Min != 0 {
		c.fail(c.m.Root.Fields[0], "no data message "+name)
		return nil
	}
	in := &embedded{schema: m, test: t}
	for v := int16(0); v <= m.Valid.Max; v++ {
		p := c.r.compile(m, v, c.response)
		if p.err != nil {
			c.fail(c.m.Root.Fields[0], p.err.Error())
		}
		var unedited message.Builder
		unedited.Struct(message.New(m, v))
		in.versions = append(in.versions, embeddedVersion{p.program, unedited.Program()})
	}
	return in
}

// embedded edits bytes that contain a message.
func (e *editor) embedded(b []byte, o *message.Op, off int) int {
	start, end := message.Span(b, off, o)
	if start <= 0 || start == end {
		return end
	}
	in := o.Edit.(*edit).embedded
	known := e.holds(b, &in.test)
	if known == no {
		return end
	}
	version, ok := e.versionOf(in, b[start:end])
	switch {
	case !ok && known == unknown: // another protocol's
		return end
	case !ok:
		return e.failEmbedded(in, version, off, start, end)
	}
	at, first := e.dstOffset(off), start+2
	if next := e.read(b[:end], in.versions[version].edited, first, 1); next < 0 {
		if next == hidden {
			e.fail(off, ErrRefused, wantElement)
		}
		return e.failEmbedded(in, version, off, start, end)
	}
	size := start - off
	if n := e.dstOffset(end) - at - size; n != end-start {
		e.patchLength(o.Compact, at, size, n)
	}
	return end
}

// versionOf returns the version at which to read an embedded message. ok is false if it
// can't be read.
//
// Versions only add fields at the end. A version newer than those known here is read as
// the newest one, as Kafka does. Some clients claim a version without having its new
// fields: then it is the one whose fields are all there is.
func (e *editor) versionOf(in *embedded, b []byte) (version int16, ok bool) {
	if len(b) < 2 {
		return 0, false
	}
	claimed := int16(binary.BigEndian.Uint16(b))
	newest := min(claimed, int16(len(in.versions)-1))
	for v := newest; v >= 0; v-- {
		end := e.Read(b, in.versions[v].unedited, 2, 1, nil)
		if end == len(b) || end > 0 && v == newest {
			return v, true
		}
	}
	return newest, false
}

// failEmbedded sets the failure of the embedded message src[start:end], which the bytes
// at off contain.
func (e *editor) failEmbedded(in *embedded, version int16, off, start, end int) int {
	switch {
	case end-start < 2:
		return e.fail(off, fastcodec.ErrShort, "an int16 version before "+in.schema.Name)
	case version < 0:
		return e.fail(off, ErrRefused, "a version of 0 or above before "+in.schema.Name)
	case e.failure == nil:
		e.failure = &failure{}
	}
	f := e.failure
	f.embedded, f.version, f.bytes, f.start, f.end = in.schema, version, off, start+2, end
	return message.Malformed
}
