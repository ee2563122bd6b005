package main

import (
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
)

func TestVerifyNamesTheFaultyPartOfAFrameInPackets(t *testing.T) {
	const request = "\x00\x03\x00\x00\x00\x00\x00\x07\x00\x01t" // the header of Metadata v0
	sound := frameOf(request + "\x00\x00\x00\x00")
	for _, test := range []struct {
		request, response []byte
		want              string
	}{
		{frameOf(request + "\xff\xff\xff\xff"), nil, "request v0: body: "},
		{sound, frameOf("\x00\x00\x00\x07\x7f\xff\xff\xff\x00\x00\x00\x00"), "response v0: body: "},
		{sound, frameOf("\x00\x00\x00\x09\x00\x00\x00\x00\x00\x00\x00\x00"), "response v0: header: wrong correlation id"},
		{frameOf("\x00\x03\x00\x00\x00\x00\x00\x07\x00\x09t"), nil, "request v0: header: "},
		{sound[:len(sound)-1], nil, "request v0: frame: "},
	} {
		var c talktest.Capture
		at := time.Unix(1.8e9, 0)
		x := c.Dial(at, "10.0.0.1:40000", "10.0.0.9:9092")
		x.Say(at, false, test.request)
		x.Say(at, true, test.response)
		x.Close(at, false)
		if code, stdout, stderr := kafkawire(pcap(t, &c), "verify", "-"); code != 1 || !strings.Contains(stdout+stderr, test.want) {
			t.Errorf("exit code %d, want 1 and %q:\n%s%s", code, test.want, stdout, stderr)
		}
	}
}
