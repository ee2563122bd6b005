package basics

import (
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

var heartbeatHeader = fastcodec.RequestHeaderData{Key: fastcodec.Heartbeat, Version: 4, CorrelationID: 7}

func TestHeartbeatHasItsFields(t *testing.T) {
	const want = "\x00\x00\x00\x1c" + // size
		"\x00\x0c\x00\x04\x00\x00\x00\x07\xff\xff\x00" + // header
		"\x06group\x00\x00\x00\x03\x05mine\x00\x00" // body
	if got, err := AppendHeartbeat(nil, 7, "group", "mine", 3); err != nil || string(got) != want {
		t.Errorf("got %q, %v", got, err)
	}
	var e fastcodec.Encoder
	defer e.Release()
	if err := EncodeHeartbeat(&e, &heartbeatHeader, "group", "mine", 3); err != nil || string(e.Bytes()) != want {
		t.Errorf("the Encoder has %q, %v", e.Bytes(), err)
	}
}

func TestHeartbeatAllocatesNothing(t *testing.T) {
	dst, name := make([]byte, 0, 1024), strings.Repeat("n", 40)
	noAllocations(t, func() {
		_, err := AppendHeartbeat(dst, 7, name, name, 3)
		check(err)
		var e fastcodec.Encoder
		h := heartbeatHeader
		check(EncodeHeartbeat(&e, &h, name, name, 3))
		e.Release()
	})
}
