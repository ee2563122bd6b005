package wire

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// FuzzEncoder writes frames into one pooled buffer, and reads them back by their size prefixes.
// Each byte of script chooses the kind and the size of a frame.
func FuzzEncoder(f *testing.F) {
	f.Add([]byte{0}, []byte("client"), uint8(9))
	f.Add([]byte{1, 2, 30, 255}, []byte{}, uint8(0))
	pattern := bytes.Repeat([]byte("1234567"), 20000)
	f.Fuzz(func(t *testing.T, script, clientID []byte, version uint8) {
		script = script[:min(len(script), 6)]
		body := func(step byte) fastcodec.Raw { return pattern[:2*int(step)*int(step)] }
		request := fastcodec.RequestHeaderData{Key: fastcodec.Metadata, Version: int16(version % 13), ClientID: clientID[:min(len(clientID), fastcodec.MaxString)]}
		response := fastcodec.ResponseHeaderData{Key: request.Key, Version: request.Version}

		var e fastcodec.Encoder
		defer e.Release()
		for _, step := range script {
			var err error
			switch raw := body(step); step % 3 {
			case 0:
				err = e.Request(&request, &raw)
			case 1:
				err = e.Response(&response, &raw)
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
			got := frame.Payload()
			switch step % 3 {
			case 0:
				_, got, err = fastcodec.ParseRequest(got)
			case 1:
				_, got, err = fastcodec.ParseResponse(got, response.Key, response.Version)
			}
			if err != nil || !bytes.Equal(got, body(step)) {
				t.Fatalf("frame %d: body of %d bytes, want %d; error %v", i, len(got), len(body(step)), err)
			}
			frame.Release()
		}
		if _, err := frames.Next(); !errors.Is(err, io.EOF) {
			t.Fatalf("after the last frame: %v, want EOF", err)
		}
	})
}
