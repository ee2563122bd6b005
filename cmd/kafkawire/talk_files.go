// The order in which talk reads several files.

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/input"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
	"github.com/kafkawire/kafkawire/internal/inspect/talk"
)

// captureFile is one of the files of a capture.
type captureFile struct {
	name  string
	first time.Time // of its first packet or line; zero if it has none
	lines bool      // it has capture lines, not packets
	empty bool
	pipe  io.ReadCloser // has the whole content, if the file can't be opened again
}

// maxLookahead is how much of a file is read to find its first time.
const maxLookahead = 32 << 20

// readFiles reads files as one capture, in the order of their first times. It goes on after an error
// within a file, since the newest file of a running tcpdump ends within a packet.
func (t *talker) readFiles(names []string) error {
	var files []captureFile
	for _, name := range names {
		f, err := t.e.lookInto(name)
		if err != nil {
			return err
		}
		if f.pipe != nil {
			defer f.pipe.Close()
		}
		if f.empty { // tcpdump has only just opened it
			continue
		}
		if len(files) > 0 && f.lines != files[0].lines {
			return fmt.Errorf("%s and %s: packets and capture lines have different clocks, and can't be read as one capture", files[0].name, name)
		}
		files = append(files, f)
	}
	if len(files) == 0 {
		return errors.New("all files are empty")
	}
	slices.SortStableFunc(files, func(a, b captureFile) int { return a.first.Compare(b.first) })
	var failed error
	for _, f := range files {
		var err error
		if f.pipe != nil {
			err = t.e.readFrom(shownName(f.name), f.pipe, t.read)
		} else {
			err = t.e.read(f.name, t.read)
		}
		if err != nil {
			t.e.complain(err)
			failed = errFailed
		}
	}
	return failed
}

// lookInto reads the beginning of a file. It returns an error if the file is no capture.
func (e *env) lookInto(name string) (captureFile, error) {
	f := captureFile{name: name}
	r, err := e.open(name)
	if err != nil {
		return f, err
	}
	var front bytes.Buffer
	err = f.readFirst(io.TeeReader(io.LimitReader(r, maxLookahead), &front))
	if info, statErr := os.Stat(name); err != nil || name != "-" && statErr == nil && info.Mode().IsRegular() {
		r.Close()
		return f, err
	}
	f.pipe = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(&front, r), r}
	return f, nil
}

// readFirst finds the kind of the file and its first time. Damage is left for the second reading.
func (f *captureFile) readFirst(r io.Reader) error {
	in, err := input.New(shownName(f.name), r, func(string) {})
	if err != nil {
		return err
	}
	if packets := in.Packets(); packets != nil {
		f.first = talk.FirstTime(packets)
		return nil
	}
	if _, err := in.R.Peek(1); err == io.EOF {
		f.empty = true
		return nil
	}
	if in.Format != input.JSON {
		return errNoCapture(in)
	}
	f.lines, in.Only = true, 1
	_ = in.Frames(func(line *capture.Frame) error {
		f.first = timeOf(line)
		return nil
	})
	return nil
}
