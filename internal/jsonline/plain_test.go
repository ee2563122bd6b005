package jsonline

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestPlainLenStopsAtEachSpecialByte(t *testing.T) {
	for _, filler := range []byte(" !#[]\x7f\x80\x9f\xa2\xdc\xff") {
		for c := range 256 {
			for at := range 19 {
				b := bytes.Repeat([]byte{filler}, 19)
				b[at] = byte(c)
				want := at
				if json.Valid([]byte{'"', byte(c), '"'}) {
					want = len(b)
				}
				if got := plainLen(b); got != want {
					t.Fatalf("plainLen(%q) = %d, want %d", b, got, want)
				}
			}
		}
	}
}

// damagedLines returns a capture line with each kind of damage at each place.
func damagedLines() (lines []string) {
	const line = `{"conn":0,"dir":"c2s","frame":"0000000a0012000000000001ffff","note":["a",{"b":"\\"}]}`
	for i := range len(line) {
		lines = append(lines, line[:i], line[:i]+line[i+1:])
		for _, damage := range []string{`"`, `""`, `\`, `\"`, `\u0030\u0030`, "\t", "\n", "\r", "\r\n", "\x00", "\xff", "g", "0", "}", strings.Repeat(" ", 256)} {
			lines = append(lines, line[:i]+damage+line[i:])
		}
	}
	return append(lines, `{"frame":7}`, `{"frame":null}`, `{"frame":""}`)
}

func TestParseAndHexAgreeWithEncodingJSON(t *testing.T) {
	for _, line := range damagedLines() {
		if got := isValid([]byte(line)); got != json.Valid([]byte(line)) {
			t.Fatalf("isValid(%q) = %v", line, got)
		}
		o, err := Parse([]byte(line))
		if err != nil {
			continue
		}
		var members map[string]any
		if err := json.Unmarshal([]byte(line), &members); err != nil || len(members) != len(o.Members) {
			t.Fatalf("%q: %d members, want %d, %v", line, len(o.Members), len(members), err)
		}
		digits, isString := members["frame"].(string)
		want, err := hex.DecodeString(digits)
		if got := o.Hex("frame"); !bytes.Equal(got, want) || (o.Err == nil) != (isString && err == nil) {
			t.Errorf("%q: %x, %v; want %x, %v", line, got, o.Err, want, err)
		}
	}
}

// With one byte per read, the Scanner never finds a run of plain bytes in its buffer.
func TestScannerIsIndependentOfItsBuffer(t *testing.T) {
	scan := func(r io.Reader, limit int) (all string) {
		s := Scanner{R: bufio.NewReaderSize(r, 50), Max: limit}
		object, err := s.Next()
		for ; err == nil; object, err = s.Next() {
			all += fmt.Sprintf("%d/%d %q ", s.Line, s.Number, object)
		}
		return all + err.Error()
	}
	for _, line := range damagedLines() {
		for _, limit := range []int{40, 1000} {
			text := line + "\n{\"next\":1}\n"
			got, want := scan(strings.NewReader(text), limit), scan(iotest.OneByteReader(strings.NewReader(text)), limit)
			if got != want {
				t.Errorf("%q: %s, want %s", text, got, want)
			}
		}
	}
}
