package wire

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// FuzzHeaders compares the readers of headers with plain ones.
func FuzzHeaders(f *testing.F) {
	for _, seed := range []string{"0003000c00000001000161" + "00", "0012000300000007ffff00", "000700000000000100000001", "7fff00010000000100", "000300"} {
		f.Add(unhex(seed), int16(3), int16(12))
	}
	f.Fuzz(func(t *testing.T, b []byte, key, version int16) {
		checkHeaders(t, b, fastcodec.APIKey(key), version)
	})
}

// checkHeaders reads b as a request, and as the response to a request of the given key and version.
func checkHeaders(t *testing.T, b []byte, key fastcodec.APIKey, version int16) {
	request, body, err := fastcodec.ParseRequest(b)
	checkSplit(t, b, request.Bytes(), body, err)
	if len(b) >= 8 {
		checkRequest(t, b, &request, err)
	} else if !errors.Is(err, fastcodec.ErrShort) {
		t.Fatalf("request %x: error %v", b, err)
	}

	response, body, err := fastcodec.ParseResponse(b, key, version)
	checkSplit(t, b, response.Bytes(), body, err)
	header, unknown := headerVersion(key, version, schema.Response)
	if unknown != nil {
		return
	}
	tags, end, ok := headerTags(b, 4, header >= 1)
	if ok != (err == nil) || ok && (len(response.Bytes()) != end || response.HeaderVersion() != header ||
		response.CorrelationID() != int32(binary.BigEndian.Uint32(b)) || !sameTags(response.UnknownTags().AppendTo(nil), tags)) {
		t.Fatalf("response %x to key %d v%d: header %x, error %v; want %d bytes, valid %v", b, key, version, response.Bytes(), err, end, ok)
	}
}

// checkSplit checks that header and body are the whole payload, or that the error has the module's type.
func checkSplit(t *testing.T, b, header, body []byte, err error) {
	_, typed := errors.AsType[*fastcodec.Error](err)
	if !typed && (err != nil || !bytes.Equal(slices.Concat(header, body), b)) {
		t.Fatalf("%x: header %x, body %x, error %v", b, header, body, err)
	}
}

// headerTags reads the tagged fields at an offset, if the header is flexible. end is where the body begins.
func headerTags(b []byte, at int, flexible bool) (tags []fastcodec.Tag, end int, ok bool) {
	if at > len(b) || !flexible {
		return nil, at, at <= len(b)
	}
	tags, size := tagSection(b[at:])
	return tags, at + size, size > 0
}

// checkRequest checks the results of ParseRequest for a payload of at least 8 bytes.
func checkRequest(t *testing.T, b []byte, h *fastcodec.RequestHeader, err error) {
	key, version := fastcodec.APIKey(binary.BigEndian.Uint16(b)), int16(binary.BigEndian.Uint16(b[2:]))
	id := int32(binary.BigEndian.Uint32(b[4:]))
	if err == nil && (h.Key() != key || h.Version() != version || h.CorrelationID() != id) {
		t.Fatalf("%x: read as key %d v%d, id %d", b, h.Key(), h.Version(), h.CorrelationID())
	}
	var client []byte
	at := 10 // after the client id
	if len(b) >= at && b[8] < 0x80 {
		at += int(binary.BigEndian.Uint16(b[8:]))
		if at <= len(b) && (key != fastcodec.ControlledShutdown || version != 0) {
			client = b[10:at]
		}
	}
	k, v, i, c, ok := fastcodec.PeekRequest(b)
	if ok != (len(b) >= 10) || ok && (k != key || v != version || i != id || !sameBytes(c, client)) {
		t.Fatalf("%x: peeked key %d v%d, id %d, client %q, ok %v", b, k, v, i, c, ok)
	}

	header, unknown := headerVersion(key, version, schema.Request)
	if err == nil && h.Known() != (unknown == nil) {
		t.Fatalf("%x: Known is %v", b, h.Known())
	}
	if unknown != nil {
		return
	}
	if header == 0 {
		at = 8
	}
	tags, end, ok := headerTags(b, at, header >= 2)
	var instance fastcodec.UUID
	isInstance := func(t fastcodec.Tag) bool { return t.Number == 0 }
	if i := slices.IndexFunc(tags, isInstance); header >= 3 && i >= 0 {
		ok = len(tags[i].Data) == 16 && !slices.ContainsFunc(tags[i+1:], isInstance)
		if ok {
			instance = fastcodec.UUIDFrom([16]byte(tags[i].Data))
		}
		tags = slices.Delete(tags, i, i+1)
	}
	if ok != (err == nil) {
		t.Fatalf("%x: error %v, want valid %v", b, err, ok)
	}
	if !ok {
		return
	}
	var d fastcodec.RequestHeaderData
	earlier, _, _ := fastcodec.ParseRequest(unhex("0003000c00000001" + "0003616263" + "0205016106026263"))
	earlier.CopyTo(&d) // leaves a client id and two tags to replace
	h.CopyTo(&d)
	reply := h.Reply()
	if len(h.Bytes()) != end || h.HeaderVersion() != header || !sameBytes(d.ClientID, client) || d.ClientInstanceID != instance ||
		!sameTags(d.UnknownTags, tags) || reply.Key != key || reply.Version != version || reply.CorrelationID != id {
		t.Fatalf("%x: header %x of version %d, copied as %+v", b, h.Bytes(), h.HeaderVersion(), d)
	}
}
