package embedding

import (
	"encoding/binary"
	"io"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// ForwardRequests changes acks 1 to all, and forwards other APIs untouched.
func ForwardRequests(broker io.Writer, client io.Reader) error {
	var req produce.Request
	var data produce.RequestData
	var header fastcodec.RequestHeaderData
	var out fastcodec.Encoder
	encode := func(payload []byte) error {
		if len(payload) < 2 || fastcodec.APIKey(binary.BigEndian.Uint16(payload)) != fastcodec.Produce {
			return out.Frame(payload) // unparsed, since a raw SASL token has no header
		}
		h, body, err := fastcodec.ParseRequest(payload)
		if err != nil {
			return err
		}
		if err := req.Parse(body, h.Version()); err != nil {
			return err // also for an unknown version
		}
		h.CopyTo(&header)
		req.BorrowTo(&data)
		if data.Acks == 1 {
			data.Acks = -1
		}
		return out.Request(&header, &data)
	}
	for frames := fastcodec.NewReader(client, fastcodec.Limits{}); ; {
		frame, err := frames.Next()
		if err != nil {
			return err // io.EOF after the last request
		}
		if err = encode(frame.Payload()); err == nil {
			_, err = broker.Write(out.Bytes())
		}
		frame.Release()
		out.Release()
		if err != nil {
			return err
		}
	}
}
