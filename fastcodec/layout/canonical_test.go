package layout_test

import (
	"bytes"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

func TestATagAtItsDefaultLeavesNoByteAfterTheResult(t *testing.T) {
	m, err := layout.For(fastcodec.APIVersions, true, 3)
	if err != nil {
		t.Fatal(err)
	}
	const fields = "\x00\x00\x01\x00\x00\x00\x00"
	body := []byte(fields + "\x01\x01\x08\xff\xff\xff\xff\xff\xff\xff\xff") // FinalizedFeaturesEpoch is -1
	check := func(name, want string, write func(dst []byte) ([]byte, error)) {
		buf := bytes.Repeat([]byte{0xee}, 200)
		out, err := write(buf[:0])
		if all := bytes.ReplaceAll(buf, []byte{0xee}, nil); err != nil || string(out) != want || string(all) != want {
			t.Errorf("%s: got %q, %v, and the buffer has %q; want %q", name, out, err, all, want)
		}
	}
	check("AppendCanonical", fields+"\x00", func(dst []byte) ([]byte, error) { return m.AppendCanonical(dst, body) })
	check("AppendJSON", `{"errorCode":0,"apiKeys":[],"throttleTimeMs":0}`, func(dst []byte) ([]byte, error) {
		text, _, err := m.AppendJSON(dst, body)
		return text, err
	})
}
