package fastcodec

import (
	"bytes"
	"errors"
	"math"
	"strconv"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestEncoderWritesFrames(t *testing.T) {
	for _, class := range []Class{Control, Medium, Bulk, 77} {
		e := Encoder{Class: class}
		if e.Bytes() != nil {
			t.Error("bytes before the first frame")
		}
		for range 3 {
			request := RequestHeaderData{Key: Metadata, Version: 12, CorrelationID: 5, ClientID: []byte("me")}
			response := ResponseHeaderData{Key: Metadata, Version: 12, CorrelationID: 5}
			body := Raw("body")
			if err := errors.Join(e.Request(&request, &body), e.Response(&response, &body), e.Frame(nil)); err != nil {
				t.Fatal(err)
			}
			want := "\x00\x00\x00\x11\x00\x03\x00\x0c\x00\x00\x00\x05\x00\x02me\x00body" + "\x00\x00\x00\x09\x00\x00\x00\x05\x00body" + "\x00\x00\x00\x00"
			if string(e.Bytes()) != want {
				t.Errorf("%x\nwant %x", e.Bytes(), want)
			}
			if err := e.Request(&request, failingBody{}); err != errBody {
				t.Errorf("error of the body: %v", err)
			}
			request.Version = 99
			if err := e.Request(&request, &body); !errors.Is(err, ErrVersion) {
				t.Errorf("version 99: %v", err)
			}
			if string(e.Bytes()) != want {
				t.Errorf("after errors: %x", e.Bytes())
			}
			e.Release()
			e.Release()
		}
	}
}

// TestEncoderReset: the buffer stays between frames.
func TestEncoderReset(t *testing.T) {
	if testenv.Race || debugBuild {
		t.Skip("buffers are kept without the race detector and kafkawiredebug only")
	}
	e, h := Encoder{Class: Medium}, ResponseHeaderData{Key: Metadata}
	bodies := []Raw{bytes.Repeat([]byte{1}, 900), bytes.Repeat([]byte{2}, 100)}
	e.Reset() // nothing to remove yet
	write := func() {
		for i := range bodies {
			if err := e.Response(&h, &bodies[i]); err != nil || len(e.Bytes()) != 8+len(bodies[i]) {
				t.Fatal(len(e.Bytes()), err)
			}
			e.Reset()
			if len(e.Bytes()) != 0 {
				t.Error("frames after Reset")
			}
		}
	}
	write()
	if n := testenv.Allocations(1000, write); n != 0 {
		t.Errorf("%v allocations for 2 frames", n)
	}
	e.Release()
	if e.Bytes() != nil {
		t.Error("the buffer is still there after Release")
	}
}

var errBody = errors.New("body")

// failingBody returns an error with half a body, which no body should do.
type failingBody struct{}

func (failingBody) APIKey() APIKey { return NoAPI }

func (failingBody) AppendTo(dst []byte, version int16) ([]byte, error) {
	return append(dst, "half a body"...), errBody
}

func TestFramesOnAnErrorReturnDstAsItWas(t *testing.T) {
	dst := append(make([]byte, 0, 100), "before"...)
	got, err := AppendRequest(dst, &RequestHeaderData{Key: Metadata}, failingBody{})
	if err != errBody || string(got) != "before" {
		t.Errorf("request: %q, %v", got, err)
	}
	got, err = AppendResponse(dst, &ResponseHeaderData{Key: Metadata}, failingBody{})
	if err != errBody || string(got) != "before" {
		t.Errorf("response: %q, %v", got, err)
	}
}

// TestEncoderKeepsBuffersThatGrew: once the pool has learned the usual size, it keeps
// buffers of that size that grew by appends.
func TestEncoderKeepsBuffersThatGrew(t *testing.T) {
	if testenv.Race || debugBuild {
		t.Skip("buffers are pooled without the race detector and kafkawiredebug only")
	}
	small, large := Raw(bytes.Repeat([]byte{1}, 400)), Raw(bytes.Repeat([]byte{1}, 900))
	h := ResponseHeaderData{Key: Metadata}
	e := Encoder{Class: Medium}
	write := func() {
		for i := range 5 {
			body := &small
			if i >= 3 {
				body = &large
			}
			if err := e.Response(&h, body); err != nil {
				panic(err)
			}
			e.Release()
		}
	}
	for range 20_000 { // the pool learns every 42,000 buffers
		write()
	}
	if n := testenv.Allocations(1000, write); n != 0 {
		t.Errorf("%v allocations for 5 frames", n)
	}
}

// heartbeatBody is a body that knows its API, like those of the generated packages.
type heartbeatBody struct{ Raw }

func (*heartbeatBody) APIKey() APIKey { return Heartbeat }

func TestBodyOfAnotherAPI(t *testing.T) {
	body, dst := &heartbeatBody{Raw("body")}, []byte("before")
	for _, c := range []struct {
		key  APIKey
		want string
	}{
		{Heartbeat, ""},
		{Metadata, "Metadata v1: body belongs to another API: want Metadata, not Heartbeat"},
		{ControlledShutdown, "ControlledShutdown v1: body belongs to another API: want ControlledShutdown, not Heartbeat"},
	} {
		for _, write := range []func() ([]byte, error){
			func() ([]byte, error) { return AppendRequest(dst, &RequestHeaderData{Key: c.key, Version: 1}, body) },
			func() ([]byte, error) { return AppendResponse(dst, &ResponseHeaderData{Key: c.key, Version: 1}, body) },
		} {
			got, err := write()
			if c.want == "" {
				if err != nil || !bytes.HasSuffix(got, body.Raw) {
					t.Errorf("%v: %q, %v", c.key, got, err)
				}
			} else if !errors.Is(err, ErrWrongBody) || err.Error() != c.want || string(got) != "before" {
				t.Errorf("%v: %q, %v\nwant %s", c.key, got, err, c.want)
			}
		}
	}
}

// TestTooLargeFramesAreRefusedFirst: before 2 GB are copied.
func TestTooLargeFramesAreRefusedFirst(t *testing.T) {
	testenv.Load(t)
	if strconv.IntSize == 32 || testenv.Race {
		t.Skip("a slice can't be that long on 32 bits; the race detector would touch all of it")
	}
	most := math.MaxInt32
	large := Raw(make([]byte, most)) // the header makes it too long
	request, response := RequestHeaderData{Key: Metadata}, ResponseHeaderData{Key: Metadata}
	var e Encoder
	for name, write := range map[string]func() error{
		"request":  func() error { return e.Request(&request, &large) },
		"response": func() error { return e.Response(&response, &large) },
		"frame":    func() error { return e.Frame(make([]byte, most+1)) },
	} {
		if err := write(); !errors.Is(err, ErrFrameSize) || cap(e.buf.B) > 1<<20 {
			t.Errorf("%s: %v, after %d bytes of buffer", name, err, cap(e.buf.B))
		}
	}
}
