package main

import (
	"encoding/binary"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

func TestOtherEncodingsAreNamed(t *testing.T) {
	const frame = "0000000a0012000200000007ffff"
	texts := []string{
		"# grüße\n" + frame + "\n",
		`{"conn":0,"seq":0,"dir":"c2s","t":0,"key":18,"version":2,"frame":"` + frame + `"}` + "\n",
	}
	for name, e := range map[string]encoding.Encoding{
		"UTF-16LE, no mark": unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
		"UTF-16BE, no mark": unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
		"UTF-32LE, no mark": utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM),
		"UTF-32BE, no mark": utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM),
		"UTF-32LE":          utf32.UTF32(utf32.LittleEndian, utf32.UseBOM),
		"UTF-32BE":          utf32.UTF32(utf32.BigEndian, utf32.UseBOM),
	} {
		for _, text := range texts {
			saved, err := e.NewEncoder().String(text)
			if err != nil {
				t.Fatal(err)
			}
			for _, command := range []string{"explain", "json", "encode", "records", "talk"} {
				code, _, stderr := kafkawire(saved, command, "-")
				if code != 1 || !strings.Contains(stderr, "save it as UTF-8") {
					t.Errorf("%s, %s: exit %d, %s", name, command, code, stderr)
				}
			}
		}
	}
}

func TestBinarySavedAsUTF16IsNamed(t *testing.T) {
	saved := inUTF16(binary.LittleEndian, "\ufeff"+conversations(t))
	for _, command := range []string{"explain", "encode", "records", "talk"} {
		code, _, stderr := kafkawire(saved, command, "-")
		if code != 1 || !strings.Contains(stderr, "saved as UTF-16") {
			t.Errorf("%s: exit %d, %s", command, code, stderr)
		}
	}
}
