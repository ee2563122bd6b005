package relay_test

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/relay"
)

// The tests build most frames by hand, as strings, so that no expected byte comes from the codec.

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func int16Of(n int) string   { return string(binary.BigEndian.AppendUint16(nil, uint16(n))) }
func int32Of(n int32) string { return string(binary.BigEndian.AppendUint32(nil, uint32(n))) }

func withSize(payload string) string { return int32Of(int32(len(payload))) + payload }

// request returns a frame with the client id "c". rest begins with the header's tags, if it has any.
func request(key fastcodec.APIKey, version int, id int32, rest string) string {
	return withSize(int16Of(int(key)) + int16Of(version) + int32Of(id) + "\x00\x01c" + rest)
}

func response(id int32, rest string) string { return withSize(int32Of(id) + rest) }

// produceWith returns a Produce request without a transactional id.
func produceWith(version int, id int32, acks int) string {
	var before string
	switch {
	case version >= 9:
		before = "\x00\x00"
	case version >= 3:
		before = "\xff\xff"
	}
	return request(fastcodec.Produce, version, id, before+int16Of(acks)+"records")
}

func handshake(version int, id int32, mechanism string) string {
	return request(fastcodec.SaslHandshake, version, id, int16Of(len(mechanism))+mechanism)
}

// These are bodies of a SaslHandshake response.
const (
	accepted = "\x00\x00\x00\x00\x00\x00"
	refused  = "\x00\x22\x00\x00\x00\x00" // ILLEGAL_SASL_STATE
)

// pass checks what one of the Link's methods FromClient and FromBroker returns for a frame.
func pass(t *testing.T, method func([]byte) ([]byte, error), frame, want string) {
	t.Helper()
	if got, err := method([]byte(frame)); err != nil || string(got) != want {
		t.Fatalf("%.80x becomes %.80x, %v; want %.80x", frame, got, err, want)
	}
}

// fail is like pass for a frame that causes an error.
func fail(t *testing.T, method func([]byte) ([]byte, error), frame, want string) {
	t.Helper()
	got, err := method([]byte(frame))
	if len(got) > 0 {
		t.Errorf("%.80x is forwarded as %.80x", frame, got)
	}
	wantError(t, err, want)
}

// wantError checks that err contains want, or is nil if want is empty.
func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want %q", err, want)
	}
}

// A watched is a Link that notes the APIs that its functions get.
type watched struct {
	relay.Link[int]
	requests, responses []fastcodec.APIKey
}

func watch() *watched {
	w := new(watched)
	w.OnRequest = func(r *relay.Request[int]) error {
		w.requests = append(w.requests, r.Key())
		return nil
	}
	w.OnResponse = func(r *relay.Response[int]) error {
		w.responses = append(w.responses, r.Key())
		return nil
	}
	return w
}
