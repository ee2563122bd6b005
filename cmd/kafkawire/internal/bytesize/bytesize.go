// Package bytesize reads sizes such as 256MiB in flags.
package bytesize

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"unicode"
)

// Size is a number of bytes. It implements flag.Value.
type Size int

// units are in lower case. A single letter is a power of 1,024, as for the JVM and Docker.
var units = map[string]float64{
	"b":  1,
	"kb": 1e3, "k": 1 << 10, "ki": 1 << 10, "kib": 1 << 10,
	"mb": 1e6, "m": 1 << 20, "mi": 1 << 20, "mib": 1 << 20,
	"gb": 1e9, "g": 1 << 30, "gi": 1 << 30, "gib": 1 << 30,
	"tb": 1e12, "t": 1 << 40, "ti": 1 << 40, "tib": 1 << 40,
}

// Set reads an integer as package flag does, or a decimal number with a unit.
func (s *Size) Set(text string) error {
	text = strings.TrimSpace(text)
	if n, err := strconv.ParseInt(text, 0, 0); err == nil {
		*s = Size(n)
		return nil
	}
	number := strings.TrimRightFunc(text, unicode.IsLetter)
	unit, known := units[strings.ToLower(text[len(number):])]
	n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || !known || n < 0 || math.IsNaN(n) {
		return errors.New("want a size, as in 1048576, 100MB or 1.5GiB")
	}
	if n*unit >= math.MaxInt {
		return errors.New("too large")
	}
	*s = Size(math.Round(n * unit))
	return nil
}

// String returns the number of bytes.
func (s *Size) String() string { return strconv.Itoa(int(*s)) }
