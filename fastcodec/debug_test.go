package fastcodec

import (
	"bytes"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
)

const debugBuild = life.Debug

// panics returns the text of the panic in f, or "".
func panics(f func()) (text string) {
	defer func() {
		if p := recover(); p != nil {
			text = p.(string)
		}
	}()
	f()
	return ""
}

func TestUseAfterReleaseIsFound(t *testing.T) {
	if !debugBuild {
		t.Skip("found with the build tag kafkawiredebug only")
	}
	payload := requestPayload(Metadata, 12, 7, []byte("me"), []byte{0})
	b, _ := AppendFrame(nil, payload)
	f, err := NewReader(bytes.NewReader(b), Limits{}).Next()
	if err != nil {
		t.Fatal(err)
	}
	p := f.Payload()
	h, _, err := ParseRequest(p)
	if err != nil || string(h.ClientID()) != "me" {
		t.Fatal(err)
	}
	r, _, _ := ParseResponse(p, Metadata, 0)
	f.Release()
	for name, use := range map[string]func(){
		"Key": func() { h.Key() }, "ClientID": func() { h.ClientID() }, "UnknownTags": func() { h.UnknownTags() }, "Bytes": func() { h.Bytes() },
		"response CorrelationID": func() { r.CorrelationID() }, "response UnknownTags": func() { r.UnknownTags() }, "response Bytes": func() { r.Bytes() },
	} {
		if text := panics(use); !strings.Contains(text, "read after release") {
			t.Errorf("%s after Release: %q", name, text)
		}
	}
	for _, c := range p {
		if c != life.Poison {
			t.Fatalf("bytes after Release are %x", p)
		}
	}
}

func TestFrameBytesDieAtRelease(t *testing.T) {
	if !life.Poisons {
		t.Skip("bytes are overwritten with kafkawiredebug or the race detector only")
	}
	f, err := NewReader(strings.NewReader("\x00\x00\x00\x02ab"), Limits{}).Next()
	if err != nil {
		t.Fatal(err)
	}
	b := f.Bytes()
	f.Release()
	if !bytes.Equal(b, bytes.Repeat([]byte{life.Poison}, 6)) {
		t.Errorf("bytes afterwards are %x", b)
	}
}

func TestEncoderBytesDieAtResetAndRelease(t *testing.T) {
	if !life.Poisons {
		t.Skip("bytes are overwritten with kafkawiredebug or the race detector only")
	}
	var e Encoder
	for _, end := range []func(){e.Reset, e.Release} {
		if err := e.Frame([]byte("payload")); err != nil {
			t.Fatal(err)
		}
		b := e.Bytes()
		end()
		if !bytes.Equal(b, bytes.Repeat([]byte{life.Poison}, len(b))) {
			t.Errorf("bytes afterwards are %x", b)
		}
	}
}

func TestZeroFrameNamesItsCause(t *testing.T) {
	for name, use := range map[string]func(){"Release": Frame{}.Release, "Payload": func() { Frame{}.Payload() }, "Bytes": func() { Frame{}.Bytes() }} {
		if text := panics(use); !strings.Contains(text, "zero Frame") {
			t.Errorf("%s: %q", name, text)
		}
	}
}
