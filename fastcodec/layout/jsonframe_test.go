package layout_test

import (
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

func ExampleFrame_AppendJSON() {
	line, err := layout.Frame{Data: []byte("\x00\x00\x00\x0a\x00\x12\x00\x02\x00\x00\x00\x07\xff\xff")}.AppendJSON(nil)
	fmt.Println(string(line), err)
	f, err := layout.FrameFromJSON(line)
	fmt.Printf("%x %v\n", f.Data, err)
	// Output:
	// {"api":18,"name":"ApiVersions","kind":"request","version":2,"headerVersion":1,"bodyAt":14,"header":{"requestApiKey":18,"requestApiVersion":2,"correlationId":7,"clientId":null},"body":{}} <nil>
	// 0000000a0012000200000007ffff <nil>
}

// A release that didn't know Heartbeat v4 would have written this line.
func TestOpaqueLineOpensOnceItsAPIIsKnown(t *testing.T) {
	f, err := layout.FrameFromJSON([]byte(`{"api":12,"name":"APIKey(12)","kind":"response","version":4,"headerVersion":-1,"header":{"correlationId":7},"opaque":"AAAAAAAAGwA="}`))
	if got, want := hex.EncodeToString(f.Data), "0000000c000000070000000000001b00"; err != nil || got != want {
		t.Errorf("%s, %v, want %s", got, err, want)
	}
}

func TestBrokenFrameAppendsNoJSON(t *testing.T) {
	for frame, want := range map[string]string{
		"0000000a0012000200000007ff":                     "incomplete frame, 1 byte missing",
		"0000000a0012000200000007ffff00":                 "1 byte after the frame",
		"0000000e00030000000000070000ffffffff":           "Topics: null is not allowed",
		"00000013000c00000000000700000001ff000000010000": "GroupId: string isn't UTF-8",
	} {
		got, err := layout.Frame{Data: conform.Unhex(frame)}.AppendJSON([]byte("before"))
		if string(got) != "before" || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %q, %v, want %s", frame, got, err, want)
		}
	}
}
