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

func TestMethodsAgreeWithGet(t *testing.T) {
	values := strings.Fields(`0 -0 7 -1 32767 32768 -32768 -32769 9223372036854775807 9223372036854775808 1.0 0.021894 1e2 1E-400 1e400
		"" "7" "Inf" "c2s" "a\n\u0041\/" "\ud83d\ude00" "\ud83d" null true [1] {} ` + "\"\xff\"")
	for _, value := range values {
		for _, name := range []string{"a", "missing"} {
			line := `{"a":` + value + `}`
			agreesWithGet(t, line, name, (*Object).Text)
			agreesWithGet(t, line, name, (*Object).Int)
			agreesWithGet(t, line, name, (*Object).Int16)
			agreesWithGet(t, line, name, (*Object).Float)
		}
	}
}

func agreesWithGet[T comparable](t *testing.T, line, name string, method func(*Object, string) T) {
	parsed, err := Parse([]byte(line))
	if err != nil {
		t.Fatal(err)
	}
	for _, earlier := range []error{nil, io.EOF} {
		a, b := &Object{parsed.Members, earlier}, &Object{parsed.Members, earlier}
		if got, want := method(a, name), Get[T](b, name); got != want || fmt.Sprint(a.Err) != fmt.Sprint(b.Err) {
			t.Errorf("%q, %s as %T: %#v, %v; want %#v, %v", line, name, got, got, a.Err, want, b.Err)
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
