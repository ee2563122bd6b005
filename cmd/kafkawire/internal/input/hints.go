// Hints for input that lacks the first bytes of a frame.

package input

import (
	"fmt"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/identify"
)

// adviseOnFirstBytes says which bytes to put first, if the input may be a message without its size
// or header.
func (in *Input) adviseOnFirstBytes() {
	for _, hint := range in.hints {
		if hint != nil {
			in.advise(hint)
		}
	}
}

// missingSize returns an error if data may be a message without a size: it begins with the header
// of a request, or is a whole message of the chosen API and version. A request's key and version
// can pass for a size, and so can a short response's correlation id.
func (in *Input) missingSize(data []byte) error {
	hint := fmt.Errorf("if the size prefix is missing, put the bytes %08x first", len(data))
	// A very short frame with its size also reads as a Produce request, but as one without a client id.
	if h, _, err := fastcodec.ParseRequest(data); err == nil && h.Known() && (h.Key() != fastcodec.Produce || len(h.ClientID()) > 0) {
		return hint
	}
	if in.Known.Key == fastcodec.NoAPI || in.Known.Version == fastcodec.NoVersion {
		return nil
	}
	reader := identify.Reader{Known: in.Known}
	if readings := reader.Read(data, len(data)); len(readings) == 0 || !readings[0].Whole {
		return nil
	}
	return hint
}

// missingHeader returns an error if data is exactly the body of a request or response of the chosen
// API and version.
func (in *Input) missingHeader(data []byte, response bool) error {
	k := in.Known
	if response && k.Request || !response && k.Response {
		return nil
	}
	m, err := layout.For(k.Key, response, k.Version)
	if err != nil {
		return nil
	}
	if end, err := m.Check(data); err != nil || end != len(data) {
		return nil
	}
	var frame []byte
	if response {
		frame, err = fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: k.Key, Version: k.Version}, fastcodec.Raw(data))
	} else {
		frame, err = fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: k.Key, Version: k.Version}, fastcodec.Raw(data))
	}
	if err != nil {
		return nil
	}
	return fmt.Errorf("if this is the body of %s v%d without its size and header, put the bytes %x first",
		m.Name(), k.Version, frame[:len(frame)-len(data)])
}
