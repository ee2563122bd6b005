// Package forwarded finds the messages inside an Envelope, in which a broker forwards a client's
// request to the controller. The Envelope itself succeeds even if the controller refuses that request.
package forwarded

import (
	"errors"
	"fmt"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/envelope"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// ErrUnknown says that the response inside an Envelope can't be read, though it may be valid.
var ErrUnknown = errors.New("the forwarded request is unknown, so errors in its response can't be seen")

// Request is the API and version of a forwarded request. The zero value is an unknown one.
type Request struct {
	key     fastcodec.APIKey
	version int16
	known   bool
}

// RequestIn returns the request in the body of an Envelope request.
func RequestIn(body []byte, version int16) Request {
	var outer envelope.Request
	if outer.Parse(body, version) != nil {
		return Request{}
	}
	key, inner, _, _, ok := fastcodec.PeekRequest(outer.RequestData())
	return Request{key, inner, ok && key.HasVersion(inner)}
}

// ResponseIn returns the response to r in the body of an Envelope response without an error code.
// The result is well-formed, and aliases body.
func (r Request) ResponseIn(body []byte, version int16) (m *layout.Message, inner []byte, err error) {
	if !r.known {
		return nil, nil, ErrUnknown
	}
	var outer envelope.Response
	if err := outer.Parse(body, version); err != nil {
		return nil, nil, err
	}
	_, inner, err = fastcodec.ParseResponse(outer.ResponseData(), r.key, r.version)
	if err == nil {
		m, err = layout.ForResponse(r.key, r.version, inner)
	}
	if err == nil {
		_, err = m.Check(inner)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("malformed response inside the Envelope: %w", err)
	}
	return m, inner, nil
}
