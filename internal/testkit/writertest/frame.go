package writertest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// A Frame is a body with a header, and all ways to write them.
type Frame struct {
	name    string
	want    []byte // empty if there is an error
	wantErr error
	id      *[]byte // the client id in a request's header
	ways    map[string]func(dst []byte) ([]byte, error)
}

type framer[Header any] interface {
	AppendFrame(dst []byte, h *Header) ([]byte, error)
}

// NewFrame gives a body a random header, which is sometimes invalid or belongs to another API.
func NewFrame(r *rand.Rand, body fastcodec.Appender, response bool, version int16) *Frame {
	f := &Frame{name: fmt.Sprintf("%T v%d", body, version), ways: map[string]func([]byte) ([]byte, error){}}
	key, rarely := body.APIKey(), func() bool { return r.IntN(25) == 0 }
	if rarely() {
		key = testenv.Pick(r, key+1, fastcodec.NoAPI)
	}
	var tags []fastcodec.Tag
	if rarely() {
		tags = []fastcodec.Tag{{Number: 5, Data: []byte("five")}, {Number: r.Uint32N(3)}}
	}
	if response {
		h := &fastcodec.ResponseHeaderData{Key: key, Version: version, CorrelationID: int32(r.Uint32()), UnknownTags: tags}
		addWays(f, h, body, fastcodec.AppendResponseHeader, fastcodec.AppendResponse)
	} else {
		h := &fastcodec.RequestHeaderData{Key: key, Version: version, CorrelationID: int32(r.Uint32()), UnknownTags: tags}
		h.ClientID, f.id = (&filler{Rand: r}).text(), &h.ClientID
		if rarely() {
			h.ClientInstanceID = testenv.Pick(r, fastcodec.UUID{Hi: 1}, fastcodec.UUID{Lo: 1})
		}
		addWays(f, h, body, fastcodec.AppendRequestHeader, fastcodec.AppendRequest)
	}
	switch {
	case f.wantErr != nil:
	case key != body.APIKey():
		_, f.wantErr = f.ways["the function"](nil) // the tests of package fastcodec have that error
	default:
		var rest []byte
		rest, f.wantErr = body.AppendTo(nil, version)
		f.want = slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(len(f.want)+len(rest))), f.want, rest)
	}
	if f.wantErr != nil {
		f.want = nil
	}
	return f
}

// addWays sets the ways, and begins the wanted result with the header.
func addWays[H any](f *Frame, h *H, body fastcodec.Appender, header func([]byte, *H) ([]byte, error), frame func([]byte, *H, fastcodec.Appender) ([]byte, error)) {
	f.want, f.wantErr = header(nil, h)
	f.ways["the function"] = func(dst []byte) ([]byte, error) { return frame(dst, h, body) }
	if x, ok := body.(framer[H]); ok { // old generated files lack the method
		f.ways["AppendFrame"] = func(dst []byte) ([]byte, error) { return x.AppendFrame(dst, h) }
	}
}

// Size returns the size of the frame, or 0 if it can't be written.
func (f *Frame) Size() int { return len(f.want) }

// Compare appends the frame in each way to some earlier bytes, with the given spare capacity. The result
// must equal the header and the body written apart. If it fits, no byte after it may change.
func (f *Frame) Compare(t *testing.T, earlier, spare int) {
	for way, write := range f.ways {
		buf := bytes.Repeat([]byte{0xee}, earlier+spare)
		want := slices.Concat(buf[:earlier], f.want)
		got, err := write(buf[:earlier:len(buf)])
		if !bytes.Equal(got, want) || fmt.Sprint(err) != fmt.Sprint(f.wantErr) {
			t.Fatalf("%s, %s, room for %d:\n got %.300x, %v\nwant %.300x, %v", f.name, way, spare, got, err, want, f.wantErr)
		}
		if err == nil && len(want) <= len(buf) && !onlyHas(buf, want) {
			t.Fatalf("%s, %s, room for %d: the buffer has %.300x, want %.300x", f.name, way, spare, buf, want)
		}
	}
	if f.id != nil && len(*f.id) > 0 {
		f.compareOverID(t, spare)
	}
}

// compareOverID writes the frame over its own client id, as a relay does that has cut a prefix off the id.
func (f *Frame) compareOverID(t *testing.T, spare int) {
	const idAt = 14
	id, at := *f.id, idAt+spare%20
	defer func() { *f.id = id }()
	for way, write := range f.ways {
		buf := make([]byte, max(spare, at+len(id)))
		*f.id = append(buf[at:at], id...)
		if got, err := write(buf[:0]); !bytes.Equal(got, f.want) || fmt.Sprint(err) != fmt.Sprint(f.wantErr) {
			t.Fatalf("%s, %s, over the client id at %d:\n got %.300x, %v\nwant %.300x, %v", f.name, way, at, got, err, f.want, f.wantErr)
		}
	}
}

// onlyHas reports whether buf has the result, and after that its old bytes.
func onlyHas(buf, result []byte) bool {
	rest, ok := bytes.CutPrefix(buf, result)
	return ok && bytes.Count(rest, []byte{0xee}) == len(rest)
}
