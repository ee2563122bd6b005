package fastcodec_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// changingBody embeds a generated type, but its API and direction vary.
type changingBody struct {
	metadata.RequestData
	key  fastcodec.APIKey
	name string
}

func (b *changingBody) APIKey() fastcodec.APIKey { return b.key }
func (b *changingBody) MessageName() string      { return b.name }

// valueBody is a program's own body that isn't a pointer.
type valueBody struct{ fastcodec.Raw }

func (valueBody) APIKey() fastcodec.APIKey { return fastcodec.EndTxn }
func (valueBody) MessageName() string      { return "EndTxnRequest" }

func TestWrongBodiesAreRefusedAfterRightOnes(t *testing.T) {
	request, response := new(metadata.RequestData), new(metadata.NewResponseData())
	for range 2 {
		for i, c := range []struct {
			key                   fastcodec.APIKey
			body                  fastcodec.Appender
			asRequest, asResponse error
		}{
			{fastcodec.Metadata, request, nil, fastcodec.ErrWrongBody},
			{fastcodec.Metadata, response, fastcodec.ErrWrongBody, nil},
			{fastcodec.Heartbeat, request, fastcodec.ErrWrongBody, fastcodec.ErrWrongBody},
			{fastcodec.Metadata + 256, request, fastcodec.ErrUnknownAPI, fastcodec.ErrUnknownAPI},
			{fastcodec.Metadata + 384, request, fastcodec.ErrUnknownAPI, fastcodec.ErrUnknownAPI},
			{-5, request, fastcodec.ErrUnknownAPI, fastcodec.ErrUnknownAPI},
			{fastcodec.EndTxn, &changingBody{key: fastcodec.EndTxn, name: "EndTxnRequest"}, nil, fastcodec.ErrWrongBody},
			{fastcodec.EndTxn, &changingBody{key: fastcodec.EndTxn, name: "EndTxnResponse"}, fastcodec.ErrWrongBody, nil},
			{fastcodec.EndTxn, &changingBody{key: fastcodec.Fetch, name: "FetchRequest"}, fastcodec.ErrWrongBody, fastcodec.ErrWrongBody},
			{fastcodec.EndTxn, &changingBody{key: fastcodec.NoAPI, name: "FetchRequest"}, nil, nil},
			{fastcodec.EndTxn, &changingBody{key: fastcodec.NoAPI, name: "FetchResponse"}, nil, nil},
			{fastcodec.EndTxn, &changingBody{key: fastcodec.EndTxn, name: "Commit"}, nil, nil},
			{fastcodec.EndTxn, valueBody{}, nil, fastcodec.ErrWrongBody},
		} {
			_, asRequest := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: c.key, Version: 4}, c.body)
			_, asResponse := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: c.key, Version: 4}, c.body)
			if !errors.Is(asRequest, c.asRequest) || !errors.Is(asResponse, c.asResponse) {
				t.Errorf("case %d: as a request %v, as a response %v", i, asRequest, asResponse)
			}
			var e fastcodec.Encoder
			asRequest = e.Request(&fastcodec.RequestHeaderData{Key: c.key, Version: 4}, c.body)
			asResponse = e.Response(&fastcodec.ResponseHeaderData{Key: c.key, Version: 4}, c.body)
			if !errors.Is(asRequest, c.asRequest) || !errors.Is(asResponse, c.asResponse) {
				t.Errorf("case %d, Encoder: as a request %v, as a response %v", i, asRequest, asResponse)
			}
			e.Release()
		}
	}
	got, err := fastcodec.AppendResponse([]byte("before"), &fastcodec.ResponseHeaderData{Key: fastcodec.Metadata, Version: 4}, request)
	want := "Metadata v4: body belongs to another API: want a response, not MetadataRequest"
	if e, ok := err.(*fastcodec.Error); string(got) != "before" || !ok || e.Error() != want || e.Offset != -1 {
		t.Errorf("%q, %v\nwant %s", got, err, want)
	}
}

func TestEncoderSaysHowToMendAResponseHeader(t *testing.T) {
	const want = "use the request's Reply as the header, or set both Key and Version"
	var e fastcodec.Encoder
	defer e.Release()
	// A header with tags takes the general path.
	for _, h := range []fastcodec.ResponseHeaderData{{}, {Version: 9, UnknownTags: []fastcodec.Tag{{Number: 1}}}} {
		for _, body := range []fastcodec.Appender{new(metadata.ResponseData), valueBody{}} {
			err := e.Response(&h, body)
			if !errors.Is(err, fastcodec.ErrWrongBody) || !strings.HasSuffix(err.Error(), want) {
				t.Errorf("%T with %+v: %v", body, h, err)
			}
		}
	}
}

// movingBody returns another array than it was given, with the same capacity.
type movingBody struct{ fastcodec.Raw }

func (b movingBody) AppendTo(dst []byte, version int16) ([]byte, error) {
	moved := append(make([]byte, 0, cap(dst)), dst...)
	return b.Raw.AppendTo(moved, version)
}

func TestEncoderKeepsOwnBodiesAmongRefusedOnes(t *testing.T) {
	var e fastcodec.Encoder
	defer e.Release()
	h := fastcodec.ResponseHeaderData{Key: fastcodec.EndTxn, CorrelationID: 7}
	want := ""
	for _, body := range []string{"first", "next", "last"} {
		if err := e.Response(&h, movingBody{fastcodec.Raw(body)}); err != nil {
			t.Fatal(err)
		}
		want += frameOf("\x00\x00\x00\x07", body)
		if err := e.Response(&h, valueBody{}); !errors.Is(err, fastcodec.ErrWrongBody) || string(e.Bytes()) != want {
			t.Fatalf("got %q, %v; want %q, ErrWrongBody", e.Bytes(), err, want)
		}
	}
}

// frameOf returns a size prefix and the parts.
func frameOf(parts ...string) string {
	payload := strings.Join(parts, "")
	return string(binary.BigEndian.AppendUint32(nil, uint32(len(payload)))) + payload
}

// dirty returns "before" with room for more bytes, none of which is zero.
func dirty(room int) []byte {
	return append(bytes.Repeat([]byte{0xee}, 6+room)[:0:6+room], "before"...)
}

func TestRequestFramesDontDependOnTheCapacity(t *testing.T) {
	text := make([]byte, fastcodec.MaxString+1)
	for i := range text {
		text[i] = byte(i%251 + 1)
	}
	ids := [][]byte{nil, text[:256], text[:fastcodec.MaxString], text}
	for n := range 130 {
		ids = append(ids, text[:n])
	}
	body := &saslauthenticate.RequestData{AuthBytes: []byte("body")}
	var e fastcodec.Encoder
	defer e.Release()
	for version, rest := range map[byte]string{1: "\x00\x00\x00\x04body", 2: "\x00" + "\x05body\x00"} { // 2 is flexible
		for _, id := range ids {
			h := fastcodec.RequestHeaderData{Key: fastcodec.SaslAuthenticate, Version: int16(version), CorrelationID: -2, ClientID: id}
			length := string([]byte{byte(len(id) >> 8), byte(len(id))})
			if id == nil {
				length = "\xff\xff"
			}
			want := frameOf("\x00\x24\x00", string(rune(version)), "\xff\xff\xff\xfe", length, string(id), rest)
			var wantErr error
			if len(id) > fastcodec.MaxString {
				want, wantErr = "", fastcodec.ErrTooLong
			}
			for _, room := range []int{0, len(id) + 14, len(id) + 15, 127, 128, 129, len(id) + 500} {
				if got, err := fastcodec.AppendRequest(dirty(room), &h, body); string(got) != "before"+want || !errors.Is(err, wantErr) {
					t.Fatalf("v%d, id of %d bytes, room for %d: %.50x, %v; want %.50x", version, len(id), room, got, err, want)
				}
			}
			e.Reset()
			err := errors.Join(e.Request(&h, body), e.Request(&h, body))
			if string(e.Bytes()) != want+want || !errors.Is(err, wantErr) {
				t.Fatalf("v%d, id of %d bytes, Encoder: %.50x, %v; want %.50x", version, len(id), e.Bytes(), err, want)
			}
		}
	}
}

func TestResponseFramesDontDependOnTheCapacity(t *testing.T) {
	for version, want := range map[int16]string{8: frameOf("\xff\xff\xff\xfe", "body"), 9: frameOf("\xff\xff\xff\xfe\x00", "body")} {
		h := fastcodec.ResponseHeaderData{Key: fastcodec.Metadata, Version: version, CorrelationID: -2}
		for room := range 16 {
			if got, err := fastcodec.AppendResponse(dirty(room), &h, new(fastcodec.Raw("body"))); string(got) != "before"+want || err != nil {
				t.Errorf("v%d, room for %d: %x, %v; want %x", version, room, got, err, want)
			}
		}
	}
}

// Each size is written more than once, since the Encoder learns from the first frame of a size.
func TestEncoderWritesGeneratedBodiesThatGrowOrFail(t *testing.T) {
	e, want := fastcodec.Encoder{Class: fastcodec.Medium}, ""
	defer e.Release()
	request := fastcodec.RequestHeaderData{Key: fastcodec.SaslAuthenticate, CorrelationID: 7}
	response := fastcodec.ResponseHeaderData{Key: fastcodec.SaslAuthenticate, CorrelationID: 7}
	tags := []fastcodec.Tag{{Number: 1}} // version 0 can't carry them
	for _, size := range []int{0, 0, 10, 5, 300, 300, 2000, 10, 70_000, 10, 10} {
		token := bytes.Repeat([]byte{byte(size)}, size)
		err := errors.Join(
			e.Request(&request, &saslauthenticate.RequestData{AuthBytes: token}),
			e.Response(&response, &saslauthenticate.ResponseData{AuthBytes: token}))
		if err != nil {
			t.Fatal(err)
		}
		want += frameOf("\x00\x24\x00\x00\x00\x00\x00\x07\xff\xff", frameOf(string(token)))
		want += frameOf("\x00\x00\x00\x07", "\x00\x00\xff\xff", frameOf(string(token)))
		for _, err := range []error{
			e.Request(&request, &saslauthenticate.RequestData{AuthBytes: token, UnknownTags: tags}),
			e.Response(&response, &saslauthenticate.ResponseData{AuthBytes: token, UnknownTags: tags}),
			e.Request(&fastcodec.RequestHeaderData{Key: request.Key, UnknownTags: tags}, new(saslauthenticate.RequestData)),
			e.Response(&fastcodec.ResponseHeaderData{Key: response.Key, UnknownTags: tags}, new(saslauthenticate.ResponseData)),
		} {
			if !errors.Is(err, fastcodec.ErrTagsNotSupported) {
				t.Errorf("%d bytes with tags: %v", size, err)
			}
		}
		if string(e.Bytes()) != want {
			t.Fatalf("after tokens of %d bytes: %d bytes that differ from the %d expected", size, len(e.Bytes()), len(want))
		}
	}
}

func TestEncoderLearnsTheSizeOfGeneratedBodies(t *testing.T) {
	if life.Poisons {
		t.Skip("the race detector and kafkawiredebug drop pooled buffers")
	}
	e := fastcodec.Encoder{Class: fastcodec.Bulk}
	request, response := fastcodec.RequestHeaderData{Key: fastcodec.SaslAuthenticate}, fastcodec.ResponseHeaderData{Key: fastcodec.SaslAuthenticate}
	token, q, r := make([]byte, 3000), new(saslauthenticate.RequestData), new(saslauthenticate.ResponseData)
	if n := testenv.Allocations(10, func() {
		for _, size := range []int{10, 3000} {
			q.AuthBytes, r.AuthBytes = token[:size], token[:size]
			err := e.Request(&request, q)
			e.Release()
			if err != nil || e.Response(&response, r) != nil {
				t.Fatal("refused")
			}
			e.Release()
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// ownRequest and ownResponse override AppendTo. Their promoted AppendFrame doesn't call it.
type (
	ownRequest  struct{ saslauthenticate.RequestData }
	ownResponse struct{ saslauthenticate.ResponseData }
)

func (*ownRequest) AppendTo(dst []byte, _ int16) ([]byte, error)  { return append(dst, "own"...), nil }
func (*ownResponse) AppendTo(dst []byte, _ int16) ([]byte, error) { return append(dst, "own"...), nil }

func TestBodyThatEmbedsAStructIsWrittenByItsOwnAppendTo(t *testing.T) {
	request := fastcodec.RequestHeaderData{Key: fastcodec.SaslAuthenticate, CorrelationID: 7}
	response := fastcodec.ResponseHeaderData{Key: fastcodec.SaslAuthenticate, CorrelationID: 7}
	q, r := new(ownRequest), new(ownResponse)
	want := frameOf("\x00\x24\x00\x00\x00\x00\x00\x07\xff\xff", "own") + frameOf("\x00\x00\x00\x07", "own")
	var e fastcodec.Encoder
	defer e.Release()
	// The first frame of a struct makes its type known, and later ones take a faster path.
	if err := errors.Join(e.Request(&request, &q.RequestData), e.Response(&response, &r.ResponseData)); err != nil {
		t.Fatal(err)
	}
	for _, room := range []int{0, 2000} {
		got, requestErr := fastcodec.AppendRequest(dirty(room), &request, q)
		got, responseErr := fastcodec.AppendResponse(got, &response, r)
		if err := errors.Join(requestErr, responseErr); string(got) != "before"+want || err != nil {
			t.Errorf("room for %d: %q, %v; want %q", room, got, err, "before"+want)
		}
		e.Reset()
		if err := errors.Join(e.Request(&request, q), e.Response(&response, r)); string(e.Bytes()) != want || err != nil {
			t.Errorf("Encoder: %q, %v; want %q", e.Bytes(), err, want)
		}
	}
}
