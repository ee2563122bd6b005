package capture

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"

	"github.com/kafkawire/kafkawire/testdata"
)

// Recordings iterates over the gzip'd files of capture lines that are part of the program, with
// their names.
func Recordings(yield func(name string, file []byte) bool) {
	entries, _ := testdata.Captures.ReadDir("captures") // embedded files have no errors
	for _, e := range entries {
		if file, _ := testdata.Captures.ReadFile("captures/" + e.Name()); !yield(e.Name(), file) {
			return
		}
	}
}

// EachRecorded calls do for the frames of all [Recordings], until it returns an error.
func EachRecorded(do func(name string, f *Frame) error) error {
	for name, file := range Recordings {
		z, err := gzip.NewReader(bytes.NewReader(file))
		if err != nil {
			return err
		}
		text, err := io.ReadAll(z)
		if err != nil {
			return err
		}
		for line := range bytes.Lines(text) {
			f, err := Parse(line)
			if err == nil {
				err = do(name, f)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return nil
}
