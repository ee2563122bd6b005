package wire

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/api/controlledshutdown"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// noise has the content of strings and bodies.
var noise = sync.OnceValue(func() []byte {
	b := make([]byte, 1<<22+1<<10)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
})

func text(r *rand.Rand, n int) []byte { return noise()[r.IntN(512):][:n:n] }

// schemas has the request and the response of each API.
var schemas = sync.OnceValue(func() map[fastcodec.APIKey][]*schema.Message {
	apis, err := schema.Load()
	if err != nil {
		panic(err)
	}
	all := map[fastcodec.APIKey][]*schema.Message{}
	for _, a := range apis {
		if a.Key >= 0 {
			all[fastcodec.APIKey(a.Key)] = a.Messages
		}
	}
	return all
})

// headerVersion returns the version of a header according to the schema, or the reason for having none.
func headerVersion(key fastcodec.APIKey, version int16, kind schema.Kind) (int16, error) {
	for _, m := range schemas()[key] {
		switch {
		case m.Kind == kind && m.Valid.Has(version):
			return m.HeaderVersion(version), nil
		case m.Kind == kind:
			return 0, fastcodec.ErrVersion
		}
	}
	return 0, fastcodec.ErrUnknownAPI
}

// rawHeaderVersion returns the version of the header before a Raw body whose API or version is unknown.
// It ends with the client id or the correlation id, except for a later version of ApiVersions.
func rawHeaderVersion(key fastcodec.APIKey, version int16, kind schema.Kind) int16 {
	if kind == schema.Response {
		return 0
	}
	if key != fastcodec.APIVersions || version < 0 {
		return 1
	}
	header, _ := headerVersion(key, schemas()[key][0].Valid.Max, kind)
	return header
}

// frame is a frame to write, and the expected result.
type frame struct {
	name     string
	want     []byte  // the payload
	faults   []error // the reasons why it can't be written
	encode   func(*fastcodec.Encoder) error
	appendTo func([]byte) ([]byte, error)
}

func (f *frame) faultIf(bad bool, reason error) {
	if bad {
		f.faults = append(f.faults, reason)
	}
}

// failing is a body that fails after it has written its bytes.
type failing []byte

var errBody = errors.New("the body fails")

func (failing) APIKey() fastcodec.APIKey { return fastcodec.NoAPI }

func (b failing) AppendTo(dst []byte, _ int16) ([]byte, error) {
	return append(dst, b...)[:len(dst)], errBody
}

// randomFrame returns a request or response whose body has about the given content. Some are invalid.
func randomFrame(t *testing.T, r *rand.Rand, content []byte) (f frame) {
	kind := testenv.Pick(r, schema.Request, schema.Response)
	key, version, body := randomBody(r, &f, kind, content)
	header, err := headerVersion(key, version, kind)
	if _, raw := body.(*fastcodec.Raw); raw && err != nil {
		header, err = rawHeaderVersion(key, version, kind), nil
	}
	f.faultIf(err != nil, err)
	f.name = fmt.Sprintf("%T with key %d v%d", body, key, version)

	id := int32(r.Uint32())
	var tags []fastcodec.Tag
	if r.IntN(12) == 0 {
		tags = randomTags(r, 1+r.IntN(3))
	}
	flexible := header >= 1
	if kind == schema.Request {
		flexible = header >= 2
		h := &fastcodec.RequestHeaderData{Key: key, Version: version, CorrelationID: id, UnknownTags: tags}
		f.encode = func(e *fastcodec.Encoder) error { return e.Request(h, body) }
		f.appendTo = func(dst []byte) ([]byte, error) { return fastcodec.AppendRequest(dst, h, body) }
		tags = f.fillRequest(r, h, header)
	} else {
		h := &fastcodec.ResponseHeaderData{Key: key, Version: version, CorrelationID: id, UnknownTags: tags}
		f.encode = func(e *fastcodec.Encoder) error { return e.Response(h, body) }
		f.appendTo = func(dst []byte) ([]byte, error) { return fastcodec.AppendResponse(dst, h, body) }
		f.want = binary.BigEndian.AppendUint32(nil, uint32(id))
	}
	f.faultIf(!flexible && len(tags) > 0, fastcodec.ErrTagsNotSupported)
	if flexible {
		f.want = appendSection(f.want, sorted(tags))
	}
	if len(f.want) < 300 {
		checkHeaders(t, f.want, key, version)
		checkHeaders(t, damage(r, f.want), key, version)
	}
	f.want, err = body.AppendTo(f.want, version) // FuzzRandomBodies checks the generated ones
	if e, ok := errors.AsType[*fastcodec.Error](err); ok {
		err = e.Err
	}
	f.faultIf(err != nil, err)
	return f
}

// fillRequest sets the client's fields of h, and f.want up to the tagged fields, which it returns.
func (f *frame) fillRequest(r *rand.Rand, h *fastcodec.RequestHeaderData, header int16) []fastcodec.Tag {
	if r.IntN(8) > 0 {
		h.ClientID = text(r, testenv.Pick(r, r.IntN(20), r.IntN(20), r.IntN(140), 110+r.IntN(8)))
	} else if r.IntN(40) == 0 {
		h.ClientID = text(r, 32767+r.IntN(2))
	}
	f.faultIf(len(h.ClientID) > 32767, fastcodec.ErrTooLong)
	f.faultIf(len(h.ClientID) > 0 && header < 1, fastcodec.ErrNotInVersion)
	f.want = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(nil, uint16(h.Key)), uint16(h.Version))
	f.want = binary.BigEndian.AppendUint32(f.want, uint32(h.CorrelationID))
	if header >= 1 {
		f.want = append(binary.BigEndian.AppendUint16(f.want, uint16(lengthOf(h.ClientID))), h.ClientID...)
	}
	f.faultIf(header >= 3 && slices.ContainsFunc(h.UnknownTags, func(t fastcodec.Tag) bool { return t.Number == 0 }), fastcodec.ErrTagKnown)
	if r.IntN(30) > 0 {
		return h.UnknownTags
	}
	var id [16]byte
	id[r.IntN(16)] = 1
	h.ClientInstanceID = fastcodec.UUIDFrom(id)
	f.faultIf(header < 3, fastcodec.ErrNotInVersion)
	return append([]fastcodec.Tag{{Data: id[:]}}, h.UnknownTags...)
}

// randomBody returns a body, and the key and version for its header. Generated bodies take another
// path than raw ones, and ApiVersions and ControlledShutdown have exceptional headers.
func randomBody(r *rand.Rand, f *frame, kind schema.Kind, content []byte) (key fastcodec.APIKey, version int16, body fastcodec.Appender) {
	short := content[:min(len(content), 32768)] // the longest is too long for a string
	pairs := [][2]fastcodec.Appender{
		{&saslauthenticate.RequestData{AuthBytes: content}, &saslauthenticate.ResponseData{AuthBytes: content}},
		{&apiversions.RequestData{ClientSoftwareName: short}, new(apiversions.NewResponseData())},
		{new(controlledshutdown.NewRequestData()), &controlledshutdown.ResponseData{}},
	}
	pair := pairs[testenv.Pick(r, 0, 0, 0, 0, 0, 0, 1, 2)]
	body, other := pair[0], pair[1]
	if kind == schema.Response {
		body, other = other, body
	}
	key = body.APIKey()
	switch r.IntN(24) {
	case 0, 1, 2, 3:
		key, body = fastcodec.APIKey(r.IntN(100)), new(fastcodec.Raw(content))
	case 4, 5:
		body = new(fastcodec.Raw(content))
	case 6:
		body = failing(content)
	case 7: // a generated body that fails late
		body = &saslauthenticate.RequestData{AuthBytes: content, UnknownTags: randomTags(r, 1)}
		key = body.APIKey()
		f.faultIf(kind == schema.Response, fastcodec.ErrWrongBody)
	case 8:
		body = other
		f.faultIf(true, fastcodec.ErrWrongBody)
	case 9:
		key += testenv.Pick[fastcodec.APIKey](r, -1, 1, 128, -128, 1000)
		f.faultIf(true, fastcodec.ErrWrongBody)
	}
	var valid schema.Versions
	if messages := schemas()[key]; messages != nil {
		valid = messages[0].Valid
	}
	if r.IntN(24) == 0 {
		return key, testenv.Pick(r, valid.Min-1, valid.Max+1, 32767), body
	}
	return key, valid.Min + int16(r.IntN(int(valid.Max-valid.Min+1))), body
}

// lengthOf returns the length of b, or -1 for nil.
func lengthOf(b []byte) int {
	if b == nil {
		return -1
	}
	return len(b)
}

func randomTags(r *rand.Rand, n int) []fastcodec.Tag {
	tags := make([]fastcodec.Tag, n)
	for i := range tags {
		tags[i].Number = testenv.Pick(r, r.Uint32N(3), r.Uint32N(40), 126+r.Uint32N(4), r.Uint32()>>r.IntN(32))
		tags[i].Data = text(r, testenv.Pick(r, 0, 1, 16, r.IntN(20), 126+r.IntN(4)))
	}
	return tags
}

func sorted(tags []fastcodec.Tag) []fastcodec.Tag {
	return slices.SortedStableFunc(slices.Values(tags), func(a, b fastcodec.Tag) int { return cmp.Compare(a.Number, b.Number) })
}

// appendSection appends a tagged field section, in the given order.
func appendSection(dst []byte, tags []fastcodec.Tag) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(tags)))
	for _, t := range tags {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(t.Number)), uint64(len(t.Data)))
		dst = append(dst, t.Data...)
	}
	return dst
}

// damage returns a copy of b, which isn't empty, that is shorter or has one other byte.
func damage(r *rand.Rand, b []byte) []byte {
	b = bytes.Clone(b)
	at := testenv.Pick(r, r.IntN(len(b)), r.IntN(min(len(b), 12)), len(b)-1)
	if r.IntN(2) == 0 {
		return b[:at:at]
	}
	b[at] = testenv.Pick(r, 0, 1, 0x7f, 0x80, 0xff, b[at]+1, b[at]-1)
	return b
}
