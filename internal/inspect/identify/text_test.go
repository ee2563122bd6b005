package identify

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
)

// sampleFrame is an ApiVersions request. Its client id looks like hex and like the parts of a
// dump.
const sampleFrame = "\x00\x00\x00\x1d\x00\x12\x00\x02\x00\x00\x00\x07\x00\x1300 ab|cd  ef\\\"'12 *\xff"

// TestDecode has sampleFrame as programs print it.
func TestDecode(t *testing.T) {
	digits := fmt.Sprintf("%x", sampleFrame)
	spaced := fmt.Sprintf("% x", sampleFrame)
	for name, text := range map[string]string{
		"hex":                   digits,
		"upper case":            strings.ToUpper(digits),
		"0x":                    "0x" + digits,
		"spaces":                spaced + "\n",
		"colons":                strings.ReplaceAll(spaced, " ", ":"),
		"dashes":                strings.ReplaceAll(spaced, " ", "-"),
		"commas":                strings.ReplaceAll(spaced, " ", ", "),
		"0x and commas":         strings.ReplaceAll(fmt.Sprintf("% #x", sampleFrame), " ", ", "),
		"\\x":                   `\x` + strings.ReplaceAll(spaced, " ", `\x`),
		"\\x and spaces":        `\x` + strings.ReplaceAll(spaced, " ", ` \x`),
		"broken in a byte":      digits[:31] + "\n" + digits[31:],
		"xxd -p":                digits[:60] + "\n" + digits[60:] + "\n",
		"base64":                base64.StdEncoding.EncodeToString([]byte(sampleFrame)),
		"base64 without =":      base64.RawStdEncoding.EncodeToString([]byte(sampleFrame)),
		"base64 for URLs":       base64.URLEncoding.EncodeToString([]byte(sampleFrame)),
		"base64 in quotes":      `"` + base64.StdEncoding.EncodeToString([]byte(sampleFrame)) + `"`,
		"Go string":             fmt.Sprintf("%+q", sampleFrame),
		"Go bytes":              fmt.Sprint([]byte(sampleFrame)),
		"Go literal":            fmt.Sprintf("%#v", []byte(sampleFrame)),
		"signed bytes, in Java": strings.ReplaceAll(strings.ReplaceAll(fmt.Sprint([]byte(sampleFrame)), " ", ", "), "255", "-1"),
		"Python":                `b'\x00\x00\x00\x1d\x00\x12\x00\x02\x00\x00\x00\x07\x00\x1300 ab|cd  ef\\"\'12 *\xff'`,
		"Wireshark: escaped string": `"\x00\x00\x00\x1d\x00\x12\x00\x02\x00\x00\x00\x07\x00\x13\x30\x30" \
"\x20\x61\x62\x7c\x63\x64\x20\x20\x65\x66\x5c\x22\x27\x31\x32\x20" \
"\x2a\xff"
`,
		"Wireshark: C string": `"\000\000\000\035\000\022\000\002\000\000\000\a\000\02300 ab|cd  ef\\\"'12 *\377"`,
		"Wireshark: hex and ASCII dump": `0000   00 00 00 1d 00 12 00 02 00 00 00 07 00 13 30 30   ..............00
0010   20 61 62 7c 63 64 20 20 65 66 5c 22 27 31 32 20    ab|cd  ef\"'12 
0020   2a ff                                             *.
`,
		"Wireshark: hex dump": `0000   00 00 00 1d 00 12 00 02 00 00 00 07 00 13 30 30
0010   20 61 62 7c 63 64 20 20 65 66 5c 22 27 31 32 20
0020   2a ff
`,
		"xxd": `00000000: 0000 001d 0012 0002 0000 0007 0013 3030  ..............00
00000010: 2061 627c 6364 2020 6566 5c22 2731 3220   ab|cd  ef\"'12 
00000020: 2aff                                     *.
`,
		"xxd -d": `00000000: 0000 001d 0012 0002 0000 0007 0013 3030  ..............00
00000016: 2061 627c 6364 2020 6566 5c22 2731 3220   ab|cd  ef\"'12 
00000032: 2aff                                     *.
`,
		"xxd -i": `unsigned char frame[] = {
  0x00, 0x00, 0x00, 0x1d, 0x00, 0x12, 0x00, 0x02, 0x00, 0x00, 0x00, 0x07,
  0x00, 0x13, 0x30, 0x30, 0x20, 0x61, 0x62, 0x7c, 0x63, 0x64, 0x20, 0x20,
  0x65, 0x66, 0x5c, 0x22, 0x27, 0x31, 0x32, 0x20, 0x2a, 0xff
};
unsigned int frame_len = 34;
`,
		"hexdump -C": `00000000  00 00 00 1d 00 12 00 02  00 00 00 07 00 13 30 30  |..............00|
00000010  20 61 62 7c 63 64 20 20  65 66 5c 22 27 31 32 20  | ab|cd  ef\"'12 |
00000020  2a ff                                             |*.|
00000022
`,
		"hexdump": `0000000 0000 1d00 1200 0200 0000 0700 1300 3030
0000010 6120 7c62 6463 2020 6665 225c 3127 2032
0000020 ff2a                                   
0000022
`,
		"od -tx1": `0000000 00 00 00 1d 00 12 00 02 00 00 00 07 00 13 30 30
0000020 20 61 62 7c 63 64 20 20 65 66 5c 22 27 31 32 20
0000040 2a ff
0000042
`,
		"od -A x -t x1z": `000000 00 00 00 1d 00 12 00 02 00 00 00 07 00 13 30 30  >..............00<
000010 20 61 62 7c 63 64 20 20 65 66 5c 22 27 31 32 20  > ab|cd  ef\"'12 <
000020 2a ff                                            >*.<
000022
`,
	} {
		if got, err := Decode([]byte(text)); err != nil || string(got) != sampleFrame {
			t.Errorf("%s: %q, %v, want %q", name, got, err, sampleFrame)
		}
		if !IsText([]byte(text)) {
			t.Errorf("%s: not text", name)
		}
	}
	if IsText([]byte(sampleFrame)) {
		t.Error("the frame itself is text")
	}
}

func TestWordsWithoutOffsetsAndPostgreSQLsHexGiveTheFrame(t *testing.T) {
	const digits = "0000000f0012000200000007000568656c6c6f"
	for _, text := range []string{
		" 0000 0f00 1200 0200 0000 0700 0500 6568\n 6c6c 006f\n", // od -An -x
		" 0f000000 02001200 07000000 65680500\n 006f6c6c\n",      // od -An -tx4
		"0000 000f 0012 0002 0000 0007 0005 6865 6c6c 6f",
		`\x` + digits,
		`\x` + digits[:20] + "\n" + digits[20:],
		`\\x` + digits,
		`'\x` + digits + `'::bytea`,
		`E'\\x` + digits + `'`,
		"  frame\n---------\n \\x" + digits + "\n(1 row)\n",
		" id | frame | n\n----+-------+---\n 10 | \\x" + digits + " | 12\n(1 row)\n",
		"-[ RECORD 1 ]---\nframe | \\x" + digits + "\n",
		"10,\\x" + digits + "\n",
	} {
		if got, err := Decode([]byte(text)); err != nil || fmt.Sprintf("%x", got) != digits {
			t.Errorf("%q: %x, %v", text, got, err)
		}
	}
	if got, err := Decode([]byte(" 0000 4000 0000 0000 0000 0000 0000 0000\n 0000 0000 0000 0000 0000 0000 0000 0000\n*\n 0000 0000\n")); err == nil || !strings.Contains(err.Error(), "od -v") {
		t.Errorf("rows left out: %x, %v", got, err)
	}
}

// TestDecodeCut: "..." stands for what was left out, and may follow half a byte.
func TestDecodeCut(t *testing.T) {
	const want = "\x00\x00\x00\x1d\x00"
	for _, text := range []string{
		"0000001d00...", "0000001d001...", "00 00 00 1d 00 …", "AAAAHQA...", "AAAAHQABA...", `"\x00\x00\x00\x1d\x00\x1...`, "[0, 0, 0, 29, 0, ...",
		"00000000: 0000 001d 00\n...\n",
	} {
		if got, err := Decode([]byte(text)); err != nil || !bytes.HasPrefix(got, []byte(want)) || len(got) > len(want)+1 {
			t.Errorf("%s: %x, %v, want %x", text, got, err, want)
		}
	}
}

// TestDecodeRepeatedLines: hexdump and od print "*" instead of lines like the one before.
func TestDecodeRepeatedLines(t *testing.T) {
	want := append([]byte("\x00\x00\x02\x0c"), make([]byte, 12+16*32)...)
	zeros := strings.Repeat(" 00", 16)
	for _, text := range []string{
		"00000000  00 00 02 0c 00 00 00 00  00 00 00 00 00 00 00 00  |................|\n00000010 " + zeros + "  |................|\n*\n00000210\n",
		"0000000 00 00 02 0c 00 00 00 00 00 00 00 00 00 00 00 00\n0000020" + zeros + "\n*\n0001020\n",
	} {
		if got, err := Decode([]byte(text)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %d bytes, %v, want %d", text, len(got), err, len(want))
		}
	}
}

func TestDecodeErrors(t *testing.T) {
	for text, want := range map[string]string{
		"0000000g":                              `want hex, base64 or a dump, not "0000000g"`,
		"hello world":                           `want hex, base64 or a dump, not "hello"`,
		"0000000":                               "odd number of hex digits",
		`"\x00\q"`:                              `bad escape in a string: "\\q\""`,
		"0000000 000 001\n":                     "line 1 of the dump: want bytes in hex, as xxd, hexdump -C and od -tx1 print them",
		"00000000: 0000 001d\n00000008: 0012\n": "line 2 of the dump: offset 0x8, want 0x4",
		"00000000: 00\n*\n7fffffff: 00\n":       "line 3 of the dump: offset 0x7fffffff, want 0x1",
		"00000000: 00\n*\n05000000: 00\n*\n0a000000: 00\n":           "line 5 of the dump: offset 0xa000000, want 0x5000001",
		"00000000: " + strings.Repeat("00 ", 300):                    "line 1 of the dump: want bytes in hex, as xxd, hexdump -C and od -tx1 print them",
		"0000000 000000 016400 011000 001000 000000 003400 177777\n": "line 1 of the dump: want bytes in hex, as xxd, hexdump -C and od -tx1 print them",
	} {
		if got, err := Decode([]byte(text)); err == nil || err.Error() != want {
			t.Errorf("%.40q: %x, %v, want %s", text, got, err, want)
		}
	}
}

func TestCheckProtocol(t *testing.T) {
	for data, want := range map[string]string{
		"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03": "this is a TLS ClientHello, not a Kafka frame: the connection is encrypted",
		"\x15\x03\x03\x00\x02\x02\x46":                 "this is a TLS record, not a Kafka frame: the connection is encrypted",
		"GET /metrics HTTP/1.1\r\n":                    "this is an HTTP request, not a Kafka frame",
		"HTTP/1.1 400 Bad Request\r\n":                 "this is an HTTP response, not a Kafka frame",
		"SSH-2.0-OpenSSH_9.9\r\n":                      "this is an SSH greeting, not a Kafka frame",
		"\xd4\xc3\xb2\xa1\x02\x00\x04\x00":             `this is a packet capture, not a Kafka frame: "kafkawire talk FILE" reads packets`,
		"\x0a\x0d\x0d\x0a\x1c\x00\x00\x00":             `this is a packet capture, not a Kafka frame: "kafkawire talk FILE" reads packets`,
		"PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n":       "this is a PROXY protocol header, not a Kafka frame: frames follow it",
		sampleFrame:                                    "", "": "", "\x00": "",

		"\x00\x00\x00\x00\x00\x00\x00\x07\x00\x00\x00\x4b\x00\x00\x00\x05\x02": `this is a log segment or record batch, not a Kafka frame: "kafkawire records FILE" lists records`,
		// An OffsetFetch response without its size:
		"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\xff\xff\x02\x00\x03ab": "",
	} {
		got := ""
		if err := CheckProtocol([]byte(data)); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: %s, want %s", data, got, want)
		}
	}
}

func TestSizeTellsAStringOfCFromOneOfRust(t *testing.T) {
	for text, want := range map[string]string{
		`"\0\0\0\x0a\0\x12\0\0\0\0\0\012\xff\xff"`:   "\x00\x00\x00\x0a\x00\x12\x00\x00\x00\x00\x00\n\xff\xff",
		`b"\0\0\0\x0c\0\x12\0\0\0\0\0\x07\0\x02\01"`: "\x00\x00\x00\x0c\x00\x12\x00\x00\x00\x00\x00\x07\x00\x02\x001",
		`b"\0\0\0\n\0\t\0\0\0\0\01\0\0"`:             "\x00\x00\x00\n\x00\t\x00\x00\x00\x00\x001\x00\x00", // without \x
	} {
		if got, err := Decode([]byte(text)); err != nil || string(got) != want {
			t.Errorf("%s: got %x, %v; want %x", text, got, err, want)
		}
	}
}
