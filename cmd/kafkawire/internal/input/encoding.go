package input

import (
	"bytes"
	"errors"
	"io"
	"regexp"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

var (
	errEncoding   = errors.New("not text in UTF-8, or in UTF-16 with a byte order mark; save it as UTF-8")
	errRedirected = errors.New(`binary data that was saved as UTF-16 text, as by PowerShell's ">"; save it again`)
)

// toUTF8 removes a byte order mark, and converts the content if the mark is that of UTF-16.
func toUTF8(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// Text returns all text in r as UTF-8, without a byte order mark. Bytes that are invalid in
// UTF-8 stay, so that the caller can allow them in comments.
func Text(r io.Reader) ([]byte, error) {
	var in Input
	in.use(toUTF8(r))
	text, err := in.ReadAll(MaxSize)
	if err == nil && bytes.IndexByte(text, 0) >= 0 {
		return nil, errEncoding
	}
	return text, err
}

// wideText matches eight characters that are each followed by one zero byte, or each by three.
// No frame and no batch begins that way.
var wideText = regexp.MustCompile(`^(\x00\x00..)?\x00{0,3}(([^\x00-\x08\x0e-\x1f]\x00){8}|([^\x00-\x08\x0e-\x1f]\x00{3}){8})`)

// checkBinary refuses content that only passes for binary data because of its encoding.
// raw has the first two bytes that toUTF8 got, and front the first that it gave.
func checkBinary(raw string, front []byte) error {
	switch {
	case wideText.Match(front):
		return errEncoding
	case len(front) > 0 && (raw == "\xff\xfe" || raw == "\xfe\xff"):
		return errRedirected
	}
	return nil
}
