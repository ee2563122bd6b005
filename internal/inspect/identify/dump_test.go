package identify

import (
	"strings"
	"testing"
)

func TestWiresharksDetailsAreNoRows(t *testing.T) {
	const rows = `
0000  00 00 00 1d 00 12 00 02 00 00 00 07 00 13 30 30   ..............00
0010  20 61 62 7c 63 64 20 20 65 66 5c 22 27 31 32 20    ab|cd  ef\"'12 
0020  2a ff                                             *.

`
	const ipv4 = `Frame 1: 34 bytes on wire (272 bits), 34 bytes captured (272 bits)
Internet Protocol Version 4, Src: 10.0.0.1, Dst: 10.0.0.2
    0100 .... = Version: 4
    .... 0101 = Header Length: 20 bytes (5)
        0000 00.. = Differentiated Services Codepoint: Default (0)
    ...0 0000 0000 0000 = Fragment Offset: 0
`
	const ipv6 = `Internet Protocol Version 6, Src: ::1, Dst: ::1
    0110 .... = Version: 6
    .... 0000 0000 .... .... .... .... .... = Traffic Class: 0x00 (DSCP: CS0, ECN: Not-ECT)
`
	const records = `Kafka (Produce v7 Request)
                        Key: "account 0000 12 of the second branch"
                        Value: "order 4711 12 items"
`
	for name, details := range map[string]string{"IPv4": ipv4, "IPv6": ipv6, "records with numbers": ipv4 + records} {
		for _, newline := range []string{"\n", "\r\n", "\n    "} {
			text := strings.ReplaceAll(details+rows+details+rows, "\n", newline)
			if got, err := Decode([]byte(text)); err != nil || string(got) != sampleFrame+sampleFrame {
				t.Errorf("%s, lines end with %q: %q, %v", name, newline, got, err)
			}
		}
	}
}

func TestErrorAmongWiresharksDetailsNamesItsLine(t *testing.T) {
	const text = `Frame 1: 34 bytes on wire (272 bits), 34 bytes captured (272 bits)
    0100 .... = Version: 4

0000  00 00 00 1d 00 12 00 02 00 00 00 07 00 13 30 30   ..............00
0030  2a ff                                             *.
`
	if _, err := Decode([]byte(text)); err == nil || !strings.Contains(err.Error(), "line 5 of the dump: offset 0x30") {
		t.Error(err)
	}
}

func TestOtherFormsMayQuoteWiresharksDetails(t *testing.T) {
	const detail = "0100 .... = Version: 4"
	const dump = detail + `
00000000  61 61 61 61 61 61 61 61  61 61 61 61 61 61 61 61  |aaaaaaaaaaaaaaaa|
*
00000030
`
	for text, want := range map[string]string{
		`"\x00\x00\x00\x16` + detail + `"`: "\x00\x00\x00\x16" + detail,
		dump:                               strings.Repeat("a", 0x30),
	} {
		if got, err := Decode([]byte(text)); err != nil || string(got) != want {
			t.Errorf("%s: %q, %v", text, got, err)
		}
	}
}
