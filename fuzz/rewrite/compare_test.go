// The comparison of a Rewriter's result with the model's.

package rewrite

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// check rewrites a frame, and compares the result with the model's.
func (c *connection) check(in *input) (*model, result) {
	if in.response {
		if c.memory == nil || in.key == fastcodec.Produce && in.Version == 0 { // see unread
			c.ctx = c.unread(in, c.ctx.Protocol)
			c.memory = &memory{}
		}
		c.ctx.Key, c.ctx.Version = in.key, in.Version
	}
	known := *cmp.Or(c.memory, &memory{})
	known.protocol = c.ctx.Protocol
	m := predict(in, c.edits, known)
	if m.wasCut || m.inReserve || m.unsure || m.malformed {
		m.unsure = m.unsure || *c.hasTurns
		*c.hasTurns = true
	}

	before := c.ctx
	rule := cmp.Or(directed(in.message, c.edits.produced, c.edits.fetched), &recordRule{})
	rule.calls = 0
	got := c.send(in.frame(), in.response, &c.ctx)
	barred := c.edits.barred(in.key, in.Version, in.response)
	touches, err := c.rewriter.Touches(in.key, in.Version, in.response)
	if !in.response {
		c.memory = nil
	}
	switch {
	case in.response && c.ctx != before, c.ctx.Key != in.key, c.ctx.Version != in.Version:
		c.fatal(m, "the Context %+v has become %+v", before, c.ctx)
	case !in.response && c.ctx.Refusal() != 0 && (barred != nil || !errors.Is(got.err, rewrite.ErrRefused)):
		c.fatal(m, "Refusal is %v after the error %v", c.ctx.Refusal(), got.err)
	case !errors.Is(err, barred), barred != nil && !errors.Is(got.err, barred):
		c.fatal(m, "the error is %v, and that of Touches %v, want %v", got.err, err, barred)
	case barred != nil:
	case !touches && (got.changed || got.err != nil):
		c.fatal(m, "Touches is false, but the frame was read")
	case in.key == fastcodec.APIVersions && in.response && bytes.HasPrefix(in.body, unsupportedVersion): // see checkOldOffer
	case m.malformed:
		c.compareMalformed(m, got)
	case m.unsure:
		c.read(m, got.frame)
	case m.failure != nil:
		c.compareFailure(m, got)
	case rule.calls != m.topics:
		c.fatal(m, "the RecordsFunc was called %d times for %d topics, with the error %v", rule.calls, m.topics, got.err)
	case m.refused != nil:
		c.compareRefused(m, got)
	case c.ctx.Protocol != m.protocol:
		c.fatal(m, "Protocol is %d, want %d", c.ctx.Protocol, m.protocol)
	case m.sealed != nil:
		c.checkSealed(m, got)
	default:
		c.memory = &m.memory
		c.compareFrame(m, got)
		c.checkTruncated(m, got, before)
		c.checkTurns(m)
	}
	return m, got
}

// unread returns the Context of a request that was forwarded unread. For Produce v0, that would be the zero
// Context, which passes only with a flawless response. So the Rewriter gets a request that ends after its header.
func (c *connection) unread(in *input, protocol rewrite.Protocol) rewrite.Context {
	ctx := rewrite.Context{Key: in.key, Version: in.Version, Protocol: protocol}
	if in.key == fastcodec.Produce && in.Version == 0 {
		c.rewriter.Request(nil, frameOf(make([]byte, 10), nil), &ctx)
	}
	return ctx
}

func (c *connection) fatal(m *model, format string, args ...any) {
	c.t.Helper()
	c.t.Fatalf("%v: %s\nbody of %d bytes: %.600x", m.Message, fmt.Sprintf(format, args...), len(m.body), m.body)
}

// read returns the values of a rewritten frame, which must have the header and the trailing bytes of the input.
func (c *connection) read(m *model, frame []byte) *conform.Value {
	body, ok := bytes.CutPrefix(frame[fastcodec.SizePrefix:], m.header)
	v, end, _, err := m.Naive.Read(body)
	if !ok || err != nil || !bytes.Equal(body[end:], m.trailing) {
		c.fatal(m, "the result has another header, other trailing bytes, or the error %v: %.600x", err, frame)
	}
	return &v
}

func (c *connection) compareFrame(m *model, got result) {
	if got.err != nil {
		c.fatal(m, "unexpected error: %v", got.err)
	}
	if got.changed && !m.rebuilt && bytes.Equal(got.frame, m.frame()) {
		c.fatal(m, "changed is true for the same bytes")
	}
	frame, want := got.frame, m.want()
	if m.odd != 0 { // the model writes the shortest encoding, but a Rewriter keeps what it doesn't change
		_, before := m.Naive.Sites(&m.old, nil)
		_, after := m.Naive.Sites(&m.result, nil)
		if slices.Equal(before, after) && len(frame) != len(m.frame()) {
			c.fatal(m, "a length with the same value has another encoding: %.600x", frame)
		}
		frame = frameOf(m.header, append(m.Naive.Write(c.read(m, frame), nil), m.trailing...))
	}
	if !bytes.Equal(frame, want) {
		at := fastcodec.SizePrefix
		for at < min(len(frame), len(want)) && frame[at] == want[at] {
			at++
		}
		c.fatal(m, "got %d bytes, want %d; from offset %d of the frame:\ngot  %.200x\nwant %.200x", len(frame), len(want), at, frame[at:], want[at:])
	}
}

func (c *connection) compareFailure(m *model, got result) {
	want := m.failure
	if !errors.Is(got.err, want.err) && !(want.err == errNoDrop && strings.Contains(fmt.Sprint(got.err), errNoDrop.Error())) {
		c.fatal(m, "the error is %v, want %v at %v", got.err, want.err, want.path)
	}
	if !m.response && c.ctx.Refusal() != want.code {
		c.fatal(m, "Refusal is %v, want %v, for %v", c.ctx.Refusal(), want.code, got.err)
	}
	e := got.err.(*fastcodec.Error)
	wrongPath := want.path != nil && !slices.Equal(steps(e), want.path)
	wrongOffset := want.offset >= 0 && m.odd == 0 && e.Offset != want.offset
	if e.Message != m.Schema.Name || e.Version != m.Version || wrongPath || wrongOffset {
		c.fatal(m, "the error is %v, want it at %v, offset %d", e, want.path, want.offset)
	}
}

// compareMalformed checks that an error is that of package layout, unless an edit has failed first.
// There is none if the fault follows the last field that can be edited.
func (c *connection) compareMalformed(m *model, got result) {
	e, failed := got.err.(*fastcodec.Error)
	if !failed {
		return
	}
	_, err := m.Layout.Check(m.body)
	want := err.(*fastcodec.Error)
	inContent := slices.ContainsFunc(steps(e), func(s fastcodec.PathStep) bool {
		return s.Name == "Records" || strings.HasSuffix(s.Name, "Metadata") || strings.HasSuffix(s.Name, "Assignment")
	})
	ofEdit := slices.Contains([]error{rewrite.ErrRefused, rewrite.ErrResult, rewrite.ErrContext, fastcodec.ErrTooLong}, e.Err)
	if *e != *want && !inContent && !ofEdit {
		c.fatal(m, "the error is %v, want %v", e, want)
	}
}

// compareRefused checks the error of a Produce request with refused partitions. It also carries the
// rest of the request for package proxy, in a type that can't be imported here.
func (c *connection) compareRefused(m *model, got result) {
	m.failure = &failure{err: cause(m.refused[0].err), offset: m.refused[0].offset}
	c.compareFailure(m, got)
	details := reflect.ValueOf(errors.Unwrap(got.err)).Elem()
	c.compareFrame(m, result{frame: details.FieldByName("Rest").Bytes()[len(got.dst):]})
	all := details.FieldByName("Refused")
	if all.Len() != len(m.refused) {
		c.fatal(m, "the refused partitions are %+v, want %+v", all, m.refused)
	}
	for i, want := range m.refused {
		field := all.Index(i).FieldByName
		code := codeOf(want.err)
		ok := field("Code").Int() == int64(code) && (m.odd != 0 || field("Offset").Int() == int64(want.offset))
		record := 0 // counted from 1
		e, ofRecord := want.err.(recordError)
		if ofRecord && code != fastcodec.CodeUnknownTopicID {
			record = e.index + 1
		}
		switch text := field("Message").String(); {
		case e.error == errWithWhy:
			ok = ok && text == "why"
		case ofRecord && code != fastcodec.CodeInvalidRecord:
			ok = ok && text == ""
		default:
			ok = ok && text != ""
		}
		if !ok || field("Record").Int() != int64(record) {
			c.fatal(m, "a refused partition is %+v, want offset %d, record %d and %v", all.Index(i), want.offset, record, want.err)
		}
	}
}

// checkSealed checks that a response has an encrypted cursor, at which a related Rewriter continues the list.
func (c *connection) checkSealed(m *model, got result) {
	cursor := m.root(c.read(m, got.frame)).get("NextCursor").Fields[0]
	m.root(&m.result).get("NextCursor").Fields[0] = cursor
	c.compareFrame(m, got)
	if !bytes.HasPrefix(cursor.Bytes, []byte("~sealed~")) {
		c.fatal(m, "the cursor %q isn't encrypted", cursor.Bytes)
	}
	if c.edits.barred(m.key, m.Version, false) != nil {
		return
	}
	request := m.request()
	v := request.Naive.Small()
	request.root(&v).get("Topics").Items = nil
	name := &request.root(&v).get("Cursor").Fields[0]
	*name = cursor
	in := newInput(c.r, request, v)
	name.Bytes = m.sealed
	next := c.with(&edits{}).send(in.frame(), false, nil)
	if !bytes.Equal(next.frame, frameOf(in.header, request.Naive.Write(&v, nil))) {
		c.fatal(m, "the next request is %q with the error %v, want the cursor %q", next.frame, next.err, m.sealed)
	}
}

// checkTruncated sometimes sends a frame again without its end. That is an error, unless no edit is lost.
func (c *connection) checkTruncated(m *model, whole result, ctx rewrite.Context) {
	if len(m.body) == 0 || m.limited() || m.inReserve || c.r.IntN(2) > 0 {
		return
	}
	n := c.r.IntN(len(m.body))
	got := c.send(frameOf(m.header, m.body[:n]), m.response, &ctx)
	if got.err != nil {
		c.compareMalformed(&model{input: &input{message: m.message, body: m.body[:n]}}, got)
	} else if !bytes.Equal(frameOf(got.frame[fastcodec.SizePrefix:], m.body[n:]), whole.frame) {
		c.fatal(m, "its first %d bytes pass as %.600x", n, got.frame)
	}
}
