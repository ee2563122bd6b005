package tap

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// Each position that a search keeps is read again, with a client id of up to 32 KiB.
func TestSearchKeepsNoPositionInText(t *testing.T) {
	x := Tap{MaxFrame: sizeMost}
	x.Begin()
	for range x.FromClient(request(fastcodec.Metadata, 1, 1, "me", 0, 0, 0, 0)) {
	}
	x.LostFromClient(0)
	text := bytes.Repeat([]byte(`{"order":12345,"user":"u678","state":"paid"},`), 2000)
	for segment := range slices.Chunk(text, 1448) {
		for m := range x.FromClient(segment) {
			t.Fatalf("the text is shown as %v", seenIn(m))
		}
		if n := len(x.client.search.chains); n > 0 || x.Held() >= frameFixed {
			t.Fatalf("%d positions and %d bytes are kept", n, x.Held())
		}
	}
	next := request(fastcodec.Metadata, 1, 2, "me", 0, 0, 0, 0)
	if got := tap(&x, []part{{b: next}}); len(got) == 0 || got[0].kind != "request" || got[0].correlation != 2 {
		t.Errorf("after the text: %v", got)
	}
}

// Many positions can lead to the same tagged fields, whose fault is at their end.
func TestSearchPaysForHeaders(t *testing.T) {
	const fields = 10_000
	tags := join(binary.AppendUvarint(nil, fields), make([]byte, 2*fields-1), []byte{100})
	asked := request(fastcodec.Metadata, 12, 7, "me", tags...)
	for name, try := range map[string]func(*Tap){
		"request":           func(x *Tap) { x.requestAt(asked) },
		"newer ApiVersions": func(x *Tap) { x.requestAt(request(fastcodec.APIVersions, 99, 7, "me", tags...)) },
		"response":          func(x *Tap) { x.trailing(&entry{head: binary.BigEndian.Uint64(asked[4:])}, response(7, tags...)[4:]) },
	} {
		var x Tap
		try(&x)
		if charged := -x.budget; charged < int64(len(tags)) {
			t.Errorf("%s: %d bytes are charged for reading %d", name, charged, len(tags))
		}
	}
}
