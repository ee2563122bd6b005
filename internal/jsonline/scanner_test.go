package jsonline

import (
	"bufio"
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestScannerFindsObjectsWithLineAndNumber(t *testing.T) {
	for text, want := range map[string]string{
		"{}\r\n\r\n{\"a\":1}":                `1/1 {} 3/3 {"a":1} EOF`,
		"{\n \"a\": {\n }\n}\n{\n}\n":        `1/1 {"a":{}} 5/2 {} EOF`,
		`[{"a":"}\""},{}]` + "\n[\n{}\n]":    `1/1 {"a":"}\""} 1/2 {} 3/3 {} EOF`,
		"{\"a\":\n{\"b\":\"x\nno\n[1]\n{}\n": `1/1 {"a": 2/2 {"b":"x 3/3 no 4/4 [1] 5/5 {} EOF`,
		"```json\r{}\r// b\r{}\r```":         `2/2 {} 4/4 {} EOF`,
		"[{},":                               `1/1 {} bad JSON: the array ends early`,
		"{" + strings.Repeat("x", 1<<20):     "line of more than 1 MiB",
		strings.Repeat("\n", 1<<20):          "more than 1 MiB of blank lines",
	} {
		s := Scanner{R: bufio.NewReader(strings.NewReader(text)), Max: 1 << 20}
		got := ""
		object, err := s.Next()
		for ; err == nil; object, err = s.Next() {
			got += fmt.Sprintf("%d/%d %s ", s.Line, s.Number, bytes.Join(bytes.Fields(object), nil))
		}
		if got += err.Error(); got != want {
			t.Errorf("%.50q: %.100s, want %s", text, got, want)
		}
	}
}
