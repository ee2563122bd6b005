package identify

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/inspect/identify"
)

// FuzzPieces decodes dumps within logs, packets, and literals. A payload must be part of its packet.
func FuzzPieces(f *testing.F) {
	const packet = "4500003800010000400600000a0000010a0000029c40238400000001000000015018800000000000"
	for _, text := range []string{
		fmt.Sprintf("12:01:02.5 IP\n\t0x0000:  %s\n\t0x0028:  %x", packet, request), strings.Repeat("0", 24) + "0800" + packet,
		"+---+\n|00000000| 00 00 |..|\n|00000002| 61 62 |ab|", "0000  00 00 00 01\n    0000  00 00\n0004  61  a\n*\n0008",
		"<Buffer 00 0a ... 2 more bytes>", "{(byte) 0x0, /* \\ */ -1} // x", `b"\0\0\x1d\e\35"`, "sent: 0000000a00120002\nx='AAAACgASAAIA'",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		pieces, err := identify.Pieces(text)
		if (err == nil) == (len(pieces) == 0) {
			t.Fatalf("%q: %d pieces, %v", text, len(pieces), err)
		}
		for _, p := range pieces {
			if p.IsPacket() && !bytes.Contains(p.Data[40:], p.Payload) {
				t.Fatalf("%q: payload %x of %x", text, p.Payload, p.Data)
			}
		}
	})
}
