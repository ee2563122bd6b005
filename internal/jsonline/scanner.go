package jsonline

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

// Scanner splits text into JSON objects: one per line, indented ones, or the elements of arrays.
// It doesn't validate them. A line that is cut or isn't JSON is returned like an object, so that
// it hides none of the following ones. Lines with comments or Markdown fences between objects are
// skipped.
type Scanner struct {
	R   *bufio.Reader
	Max int // bytes of an object, with the space before it

	Line int // in which the last object begins, from 1
	// Number is Line as long as each object has had one line. After that it counts objects.
	Number int

	text           []byte
	lines, objects int
	inArray, loose bool
}

// Next returns the next object, which is valid until the next call. At the end it returns io.EOF.
func (s *Scanner) Next() ([]byte, error) {
	if err := s.skip(); err != nil {
		return nil, err
	}
	s.objects++
	err := s.object()
	s.Number = s.Line
	if s.loose {
		s.Number = s.objects
	}
	if err != nil && err != io.EOF {
		return nil, err
	}
	return bytes.TrimSpace(s.text), nil
}

// readByte returns the next byte, with a newline in place of a carriage return that stands alone.
func (s *Scanner) readByte() (byte, error) {
	c, err := s.R.ReadByte()
	if c == '\r' {
		if next, _ := s.R.Peek(1); string(next) != "\n" && string(next) != "\r" {
			c = '\n'
		}
	}
	return c, err
}

// skip reads up to the first byte of an object.
func (s *Scanner) skip() error {
	comment := false
	for range s.Max {
		c, err := s.readByte()
		switch {
		case err == io.EOF && s.inArray:
			return errors.New("bad JSON: the array ends early")
		case err != nil:
			return err
		case c == '\n':
			s.lines++
			comment = false
		case comment:
		case c == ' ' || c == '\t' || c == '\r' || c == ',' && s.inArray:
		case c == '[' && !s.inArray && (s.objects == 0 || s.loose):
			s.inArray, s.loose = true, true
		case c == ']' && s.inArray:
			s.inArray = false
		default:
			_ = s.R.UnreadByte()
			next, _ := s.R.Peek(2)
			if comment = string(next) == "//" || string(next) == "# " || string(next) == "``"; !comment {
				s.Line = s.lines + 1
				return nil
			}
		}
	}
	return fmt.Errorf("more than %d MiB of blank lines", s.Max>>20)
}

// object reads an object into text. Outside an array, it also takes the rest of its last line.
func (s *Scanner) object() error {
	s.text = s.text[:0]
	depth, quoted, escaped := 0, false, false
	for len(s.text) < s.Max {
		c, err := s.readByte()
		if err != nil {
			return err
		}
		s.text = append(s.text, c)
		switch {
		case c == '\n':
			if s.lines++; depth <= 0 || quoted || s.text[0] != '{' {
				return nil
			}
			if next, _ := s.R.Peek(2); string(next) == `{"` && !s.inArray {
				return nil // the line was cut
			}
			s.loose = true
		case escaped:
			escaped = false
		case quoted:
			quoted, escaped = c != '"', c == '\\'
		case c == '"':
			quoted = true
		case c == '{':
			depth++
		case c == '}':
			if depth--; depth == 0 && s.inArray {
				return nil
			}
		}
		if quoted && !escaped {
			s.readPlain()
		}
	}
	return fmt.Errorf("line of more than %d MiB", s.Max>>20)
}

// readPlain appends the buffered bytes of a string to text, up to the next one that needs a look.
func (s *Scanner) readPlain() {
	buffered, _ := s.R.Peek(min(s.R.Buffered(), s.Max-len(s.text)))
	plain := buffered[:plainLen(buffered)]
	s.text = append(s.text, plain...)
	_, _ = s.R.Discard(len(plain))
}
