package wire

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
)

// FuzzEncoder writes frames into one pooled buffer, and reads them back by their size prefixes.
// Each byte of script chooses the kind and the size of a frame. Generated bodies take another
// path than raw ones, so both occur.
func FuzzEncoder(f *testing.F) {
	f.Add([]byte{0}, []byte("client"), uint8(9))
	f.Add([]byte{1, 2, 3, 4, 30, 255}, []byte{}, uint8(0))
	pattern := bytes.Repeat([]byte("1234567"), 20000)
	f.Fuzz(func(t *testing.T, script, clientID []byte, version uint8) {
		script = script[:min(len(script), 6)]
		body := func(step byte) fastcodec.Raw { return pattern[:2*int(step)*int(step)] }
		request := fastcodec.RequestHeaderData{Key: fastcodec.Metadata, Version: int16(version % 13), ClientID: clientID[:min(len(clientID), fastcodec.MaxString)]}
		response := fastcodec.ResponseHeaderData{Key: request.Key, Version: request.Version}
		sasl := fastcodec.RequestHeaderData{Key: fastcodec.SaslAuthenticate, ClientID: request.ClientID}

		var e fastcodec.Encoder
		defer e.Release()
		for _, step := range script {
			var err error
			switch raw := body(step); step % 5 {
			case 0:
				err = e.Request(&request, &raw)
			case 1:
				err = e.Response(&response, &raw)
			case 2:
				err = e.Request(&sasl, &saslauthenticate.RequestData{AuthBytes: raw})
			case 3:
				err = e.Response(&fastcodec.ResponseHeaderData{Key: sasl.Key}, &saslauthenticate.ResponseData{AuthBytes: raw})
			default:
				err = e.Frame(raw)
			}
			if err != nil {
				t.Fatal(err)
			}
		}

		frames := fastcodec.NewReader(bytes.NewReader(e.Bytes()), fastcodec.Limits{})
		for i, step := range script {
			frame, err := frames.Next()
			if err != nil {
				t.Fatalf("frame %d: %v", i, err)
			}
			got, want := frame.Payload(), body(step)
			switch step % 5 {
			case 0, 2:
				var h fastcodec.RequestHeader
				h, got, err = fastcodec.ParseRequest(got)
				if !bytes.Equal(h.ClientID(), request.ClientID) {
					t.Fatalf("frame %d: client id %q, want %q", i, h.ClientID(), request.ClientID)
				}
			case 1:
				_, got, err = fastcodec.ParseResponse(got, response.Key, response.Version)
			case 3:
				_, got, err = fastcodec.ParseResponse(got, sasl.Key, sasl.Version)
			}
			switch step % 5 {
			case 2:
				want = fastcodec.AppendBytes(nil, want)
			case 3:
				want = fastcodec.AppendBytes([]byte{0, 0, 0xff, 0xff}, want) // after the error's code and message
			}
			if err != nil || !bytes.Equal(got, want) {
				t.Fatalf("frame %d: body of %d bytes, want %d; error %v", i, len(got), len(want), err)
			}
			frame.Release()
		}
		if _, err := frames.Next(); !errors.Is(err, io.EOF) {
			t.Fatalf("after the last frame: %v, want EOF", err)
		}
	})
}
