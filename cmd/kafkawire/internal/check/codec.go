// Package check reads frames and writes them again. A [Verifier] compares each way to do so with
// the input and with Kafka's results. A [Replayer] measures the generated code.
package check

import (
	"cmp"
	"errors"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/all"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
)

// parts is a frame with its parsed header.
type parts struct {
	layout.Parts
	frame   *capture.Frame
	request fastcodec.RequestHeader
	answer  fastcodec.ResponseHeader
}

func split(f *capture.Frame) (p parts, err error) {
	p.frame = f
	if p.Parts, err = f.Split(); err == nil {
		p.parseHeader()
	}
	return p, cmp.Or(err, f.Fault)
}

// faultyPart returns the label for an error of split.
func faultyPart(p *parts, err error) string {
	_, rest, missing, sizeErr := capture.Cut(p.frame.Data)
	_, malformed := errors.AsType[*fastcodec.Error](p.frame.Fault)
	switch {
	case sizeErr != nil || missing > 0 || len(rest) > 0:
		return "frame"
	case malformed && err == p.frame.Fault: // Split has accepted the header
		return "body"
	}
	return "header"
}

// parseHeader parses a header that split has checked.
func (p *parts) parseHeader() {
	if payload := p.frame.Data[fastcodec.SizePrefix:]; p.frame.Response {
		p.answer, _, _ = fastcodec.ParseResponse(payload, p.Key, p.Version)
	} else {
		p.request, _, _ = fastcodec.ParseRequest(payload)
	}
}

// bodyAt returns the offset of the body in the frame.
func (p *parts) bodyAt() int { return fastcodec.SizePrefix + len(p.Header) }

// body is a struct to write, with trailing bytes.
type body struct {
	data     fastcodec.Appender
	trailing []byte
}

func (b *body) APIKey() fastcodec.APIKey { return b.data.APIKey() }

func (b *body) AppendTo(dst []byte, version int16) ([]byte, error) {
	dst, err := b.data.AppendTo(dst, version)
	if err != nil {
		return dst, err
	}
	return append(dst, b.trailing...), nil
}

// rewriter parses a frame, fills structs from it, and writes it again. It is reused for all
// frames.
type rewriter struct {
	codecs   map[string]*all.Codec // by message, to reuse their memory
	request  fastcodec.RequestHeaderData
	response fastcodec.ResponseHeaderData
	body     body
	out      []byte
}

// codec returns nil for a message without generated code.
func (r *rewriter) codec(m *layout.Message, response bool) *all.Codec {
	if r.codecs == nil {
		r.codecs = map[string]*all.Codec{}
	}
	c := r.codecs[m.Name()]
	switch key, ofAPI := m.Key(); {
	case c != nil:
	case !ofAPI:
		c = all.Named(m.Name())
	case response:
		c = all.Response(key)
	default:
		c = all.Request(key)
	}
	r.codecs[m.Name()] = c
	return c
}

// parse parses the body.
func (r *rewriter) parse(p *parts, c *all.Codec) error {
	return c.View.Parse(p.Body, p.BodyLayout.Version())
}

// fill fills structs with header and body. They alias the frame.
func (r *rewriter) fill(p *parts, c *all.Codec) {
	if p.frame.Response {
		r.response.Key, r.response.Version = p.Key, p.BodyLayout.Version()
		p.answer.CopyTo(&r.response)
	} else {
		p.request.BorrowTo(&r.request)
	}
	c.Borrow()
	r.body.data, r.body.trailing = c.Data, c.View.Trailing()
}

// header writes the header.
func (r *rewriter) header(p *parts) (err error) {
	if p.frame.Response {
		r.out, err = fastcodec.AppendResponseHeader(r.out[:0], &r.response)
	} else {
		r.out, err = fastcodec.AppendRequestHeader(r.out[:0], &r.request)
	}
	return err
}

// write writes the frame.
func (r *rewriter) write(p *parts) (err error) {
	if p.frame.Response {
		r.out, err = fastcodec.AppendResponse(r.out[:0], &r.response, &r.body)
	} else {
		r.out, err = fastcodec.AppendRequest(r.out[:0], &r.request, &r.body)
	}
	return err
}
