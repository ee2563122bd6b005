package identify

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
)

var (
	// comments matches comments, the fences of Markdown, and what programs add to the numbers in a
	// list of bytes.
	comments = lazy("(?s:/\\*.*?\\*/)|(?m:(^|[\\s,])(//|#).*)|```[a-z]+\\s|\\( *byte *\\)|\\.toByte(\\(\\))?|_?u8\\b|\\bBuffer |(\\.\\.\\.|…)( \\d+ more \\w+)?\\s*[]>}]")
	// quoted matches the hex or base64 of a frame in other text: it is in quotes, or ends a line.
	quoted = lazy(`(?m)(?:^|["'=]|[:a-z] )[ \t]*((?:0x)?00[[:xdigit:]\s]{14,}|AA[\w+/=-]{10,}(?:\r?\n *[\w+/]+=*)*)(?:["']|\r?$)`)
	// stray matches what must not remain of a text without those, because it looks like bytes.
	stray = lazy(`(?m)\b0000[[:xdigit:]]{4}|\b00 00 |^\s*[[:alnum:]+/]{24}`)
)

// lazy compiles an expression on first use, so that it doesn't slow the start of every command.
func lazy(expr string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expr) })
}

// decodeLists decodes all lists of numbers between brackets of any kind. Names, types and sizes
// around them are skipped. It returns nil if there is no list.
func decodeLists(text []byte) (data []byte, err error) {
	for list := range bytes.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune("[]{}<>()=", r) }) {
		words := bytes.FieldsFuncSeq(list, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(",;\"'`", r) })
		n, base := 0, 10
		for word := range words {
			digits := countHex(word)
			if _, ok := parseByte(word, 10); n < 2 && !ok && (digits != 2 || len(word) != 2) {
				break
			}
			if n++; digits == len(word) && (digits == 2 && word[0] == '0' || digits <= 2 && slices.Max(word) > '9') {
				base = 16 // 00 or 4d
			}
		}
		if n < 2 {
			continue
		}
		for word := range words {
			c, ok := parseByte(word, base)
			if !ok {
				return nil, fmt.Errorf("want a byte in the list, not %.20q", word)
			}
			data = append(data, c)
		}
	}
	return data, nil
}

// parseByte parses a number in a list. It can be signed, as in Java.
func parseByte(word []byte, base int) (byte, bool) {
	if bytes.ContainsAny(word, "xX") {
		base = 0
	}
	n, err := strconv.ParseInt(string(word), base, 16)
	return byte(n), err == nil && -128 <= n && n <= 255 && (base == 0 || len(word) <= 3 || n < 0)
}
