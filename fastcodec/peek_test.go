package fastcodec

import (
	"bytes"
	"testing"
)

// TestPeekAgreesWithParse compares PeekRequest with ParseRequest, for whole headers and all
// their prefixes.
func TestPeekAgreesWithParse(t *testing.T) {
	for _, payload := range [][]byte{
		requestPayload(Metadata, 12, -5, []byte("client"), []byte("\x00body")),
		requestPayload(Metadata, 1, 5, nil, []byte("body")),
		requestPayload(Metadata, 1, 5, []byte{}, nil),
		requestPayload(10000, -3, 5, []byte("client"), nil),
		[]byte("\x00\x07\x00\x00\x00\x00\x00\x05\x00\x02\x00\x01"),
		[]byte("\x00\x07\x00\x01\x00\x00\x00\x05\x00\x02\x00\x01"),
	} {
		for cut := range len(payload) + 1 {
			guarded(payload[:cut], func(b []byte) {
				key, version, id, client, ok := PeekRequest(b)
				if ok != (cut >= 10) {
					t.Errorf("%x: ok %v", b, ok)
				}
				if !ok {
					return
				}
				h, _, err := ParseRequest(b)
				if err != nil {
					if (client != nil) != bytes.HasSuffix(b, []byte("client")) {
						t.Errorf("%x: client id %q", b, client)
					}
					return
				}
				if key != h.Key() || version != h.Version() || id != h.CorrelationID() || !bytes.Equal(client, h.ClientID()) || (client == nil) != (h.ClientID() == nil) || cap(client) != len(client) {
					t.Errorf("%x: %v v%d %d %q", b, key, version, id, client)
				}
			})
		}
	}
	if id, ok := PeekCorrelationID([]byte("\xff\xff\xff\xfe")); id != -2 || !ok {
		t.Errorf("correlation id %d, %v", id, ok)
	}
	if id, ok := PeekCorrelationID([]byte("\xff\xff\xff")); id != 0 || ok {
		t.Errorf("3 bytes: correlation id %d, %v", id, ok)
	}
}

func TestPeekProduceAcksAtEveryVersionAndCut(t *testing.T) {
	_, highest, _ := Produce.Versions()
	for version := range highest + 2 {
		before := ""
		if version >= 9 {
			before = "\x01\x05\x01x" + "\x03tx" // the header's tagged fields, and TransactionalId
		} else if version >= 3 {
			before = "\x00\x02tx"
		}
		payload := requestPayload(Produce, version, 1, []byte("me"), []byte(before+"\xff\xfe"))
		for cut := range len(payload) + 1 {
			want := int16(0)
			if cut == len(payload) && version <= highest {
				want = -2
			}
			if acks, ok := PeekProduceAcks(payload[:cut:cut]); acks != want || ok != (want != 0) {
				t.Errorf("v%d, %d of %d bytes: %d, %v", version, cut, len(payload), acks, ok)
			}
		}
	}
}
