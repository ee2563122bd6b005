// Package show makes text fit for a terminal and for messages.
package show

import (
	"fmt"
	"io"
	"slices"
	"unicode"
	"unicode/utf8"
)

// Printable returns text with escapes for everything that could control a terminal or
// mislead its reader: control characters, marks that reverse the direction of text, other
// characters that can't be seen, and bytes that aren't UTF-8.
func Printable(text string) string { return string(AppendPrintable(nil, []byte(text), false)) }

// AppendPrintable appends text like Printable, which also escapes newlines. The escapes
// are those of JSON, so that a JSON value stays the same.
func AppendPrintable(dst, text []byte, newlines bool) []byte {
	for {
		n := 0 // most text is ASCII
		for n < len(text) && (' ' <= text[n] && text[n] <= '~' || newlines && text[n] == '\n') {
			n++
		}
		dst = append(dst, text[:n]...)
		if text = text[n:]; len(text) == 0 {
			return dst
		}
		r, n := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && n == 1:
			dst = fmt.Appendf(dst, `\x%02x`, text[0])
		case unicode.IsPrint(r):
			dst = append(dst, text[:n]...)
		case r > 0xffff:
			dst = fmt.Appendf(dst, `\u%04x\u%04x`, 0xd800+(r-0x10000)>>10, 0xdc00+r&0x3ff)
		default:
			dst = fmt.Appendf(dst, `\u%04x`, r)
		}
		text = text[n:]
	}
}

// Writer writes lines to W, each as Printable returns it.
type Writer struct {
	W    io.Writer
	text []byte // starts with the first bytes of a character from the last Write
	out  []byte
}

func (p *Writer) Write(text []byte) (int, error) {
	for chunk := range slices.Chunk(text, 1<<16) {
		p.text = append(p.text, chunk...)
		end := len(p.text)
		for i := end - 1; i >= max(0, end-utf8.UTFMax); i-- {
			if utf8.RuneStart(p.text[i]) {
				if !utf8.FullRune(p.text[i:]) {
					end = i
				}
				break
			}
		}
		p.out = AppendPrintable(p.out[:0], p.text[:end], true)
		p.text = append(p.text[:0], p.text[end:]...)
		if _, err := p.W.Write(p.out); err != nil {
			return 0, err
		}
	}
	return len(text), nil
}

// Count returns "1 byte" or "2 bytes", for example.
func Count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}
