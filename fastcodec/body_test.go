package fastcodec_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
)

// changingBody embeds a generated type, but its API and direction vary.
type changingBody struct {
	metadata.RequestData
	key  fastcodec.APIKey
	name string
}

func (b *changingBody) APIKey() fastcodec.APIKey { return b.key }
func (b *changingBody) MessageName() string      { return b.name }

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
			{-5, request, fastcodec.ErrUnknownAPI, fastcodec.ErrUnknownAPI},
			{fastcodec.EndTxn, &changingBody{key: fastcodec.EndTxn, name: "EndTxnRequest"}, nil, fastcodec.ErrWrongBody},
			{fastcodec.EndTxn, &changingBody{key: fastcodec.EndTxn, name: "EndTxnResponse"}, fastcodec.ErrWrongBody, nil},
			{fastcodec.EndTxn, &changingBody{key: fastcodec.Fetch, name: "FetchRequest"}, fastcodec.ErrWrongBody, fastcodec.ErrWrongBody},
		} {
			_, asRequest := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: c.key, Version: 4}, c.body)
			_, asResponse := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: c.key, Version: 4}, c.body)
			if !errors.Is(asRequest, c.asRequest) || !errors.Is(asResponse, c.asResponse) {
				t.Errorf("case %d: as a request %v, as a response %v", i, asRequest, asResponse)
			}
		}
	}
}

func TestRequestFramesDontDependOnTheCapacity(t *testing.T) {
	ids := [][]byte{nil, bytes.Repeat([]byte{1}, fastcodec.MaxString), bytes.Repeat([]byte{1}, fastcodec.MaxString+1)}
	for n := range 20 {
		ids = append(ids, []byte("abcdefghijklmnopqrst")[:n])
	}
	for _, version := range []int16{8, 9} { // 9 is flexible
		for _, id := range ids {
			h := fastcodec.RequestHeaderData{Key: fastcodec.Metadata, Version: version, CorrelationID: -2, ClientID: id}
			want := []byte("before")
			header, wantErr := fastcodec.AppendRequestHeader(nil, &h)
			if wantErr == nil {
				want, _ = fastcodec.AppendFrame(want, append(header, "body"...))
			}
			for room := len(id); room < len(id)+25; room++ {
				dst := append(bytes.Repeat([]byte{0xee}, 6+room)[:0:6+room], "before"...)
				if got, err := fastcodec.AppendRequest(dst, &h, &fastcodec.Raw{'b', 'o', 'd', 'y'}); !bytes.Equal(got, want) || (err == nil) != (wantErr == nil) {
					t.Fatalf("v%d, id of %d bytes, room for %d: %.50x, %v; want %.50x", version, len(id), room, got, err, want)
				}
			}
		}
	}
}
