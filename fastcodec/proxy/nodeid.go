// Node ids as text, as in the names of brokers' configs.

package proxy

import (
	"bytes"
	"strconv"
	"unicode"
)

// isPlainNumber reports whether text has only ASCII digits, and no leading zero.
func isPlainNumber(text []byte) bool {
	return len(bytes.TrimLeft(text, "0123456789")) == 0 && (len(text) < 2 || text[0] != '0')
}

// parseJavaInt reads a number as Java's Integer.parseInt does. That accepts a sign, leading zeros,
// and the decimal digits of all scripts in the Basic Multilingual Plane.
func parseJavaInt(text []byte) (n int64, ok bool) {
	n, err := strconv.ParseInt(string(bytes.Map(asciiDigit, text)), 10, 32)
	return n, err == nil
}

// asciiDigit returns the ASCII form of a decimal digit, and any other character unchanged.
func asciiDigit(c rune) rune {
	for _, digits := range unicode.Nd.R16 { // each range begins with a zero
		if zero := rune(digits.Lo); zero <= c && c <= rune(digits.Hi) {
			return '0' + (c-zero)%10
		}
	}
	return c
}
