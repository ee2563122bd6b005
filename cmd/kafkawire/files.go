// How commands read several files.

package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/input"
	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/listing"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
	"github.com/kafkawire/kafkawire/internal/inspect/talk"
)

// inputFile is what reading ahead tells of a file.
type inputFile struct {
	talk.Outline              // of capture lines, only First
	index        int          // among the arguments
	lines        bool         // it has capture lines, not packets
	err          error        // why it is no capture; io.EOF if it has no byte
	pipe         io.Reader    // has the whole content, if the file can't be opened again
	partial      bool         // it is a pipe with more than maxLookahead bytes
	apart        bool         // if it has packets, it may belong to a series that it isn't read with
	series       []*inputFile // if it is the last file of one
	until        int          // no file after this position, by time, can continue that series
}

func byTime(a, b *inputFile) int { return a.First.Compare(b.First) }

// maxLookahead is how much of a pipe is read ahead.
const maxLookahead = 32 << 20

// readFiles reads files as one capture, in the order of their first times. It goes on after an error
// within a file, since the newest file of a running tcpdump ends within a packet.
func (t *talker) readFiles(names []string) error {
	files := slices.DeleteFunc(t.e.lookInto(names, false), func(f *inputFile) bool { return f.err == io.EOF })
	if len(files) == 0 {
		return errors.New("all files are empty")
	}
	for _, f := range files {
		if f.err != nil {
			return captureError(names[f.index], f.err)
		}
		if f.lines != files[0].lines {
			return fmt.Errorf("%s and %s: packets and capture lines have different clocks, and can't be read as one capture", names[files[0].index], names[f.index])
		}
	}
	t.e.readSeries(files, func(i int) {
		err := t.e.read(names[i], t.read)
		t.e.complain(captureError(names[i], err))
	})
	return nil
}

// eachFile calls read with the index of each name. Packet captures that continue each other form a
// series, which takes the place of its earliest file. All other files stay apart, and keep their order.
// Beside a series, an empty file that is no segment is skipped: tcpdump has only just opened it.
func (e *env) eachFile(names []string, read func(index int)) {
	all := groupIntoSeries(e.lookInto(names, true))
	slices.SortFunc(all, func(a, b []*inputFile) int { return a[0].index - b[0].index })
	for _, series := range all {
		if f := series[0]; len(all) == len(names) || !f.Empty && f.err != io.EOF || filepath.Ext(names[f.index]) == ".log" {
			e.readSeries(series, read)
		}
	}
}

// groupIntoSeries returns the series that files form. The argument and each series are in the order of their
// times. A file is compared only with the series that can still go on, or the time would be quadratic.
func groupIntoSeries(files []*inputFile) (all [][]*inputFile) {
	lastBegin := map[talk.Direction]int{} // the position of the last file that can continue each direction
	for i, f := range files {
		for key := range f.Begins {
			lastBegin[key] = i
		}
	}
	var open []*inputFile // the last file of each series that can go on
	for i, f := range files {
		for key := range f.Ends {
			f.until = max(f.until, lastBegin[key])
		}
		f.series = []*inputFile{f}
		for len(open) > 0 { // the captures of two hosts can share a connection, so the best fit gets it
			slices.SortStableFunc(open, func(a, b *inputFile) int { return cmp.Compare(f.Fit(&b.Outline), f.Fit(&a.Outline)) })
			best := open[0]
			if best.partial || f.Fit(&best.Outline) <= 0 {
				break
			}
			f.Join(&best.Outline)
			f.until = max(f.until, best.until)
			f.series, best.series = append(best.series, f.series...), nil
		}
		for _, end := range open {
			if end.partial || f.Fit(&end.Outline) < 0 {
				f.apart, end.Ends = true, nil // or an idle connection would join its series to a later file
			}
		}
		open = slices.DeleteFunc(append(open, f), func(end *inputFile) bool {
			goesOn := end.Ends != nil && end.until > i && files[end.until].First.After(end.First)
			return !goesOn && !end.partial // any later file may continue what wasn't read ahead
		})
	}
	for _, f := range files {
		if f.series != nil {
			all = append(all, slices.SortedStableFunc(slices.Values(f.series), byTime))
		}
	}
	return all
}

// readSeries calls read for each file of one capture.
func (e *env) readSeries(files []*inputFile, read func(index int)) {
	e.series = &input.Series{Apart: slices.ContainsFunc(files, func(f *inputFile) bool { return f.apart })}
	for i, f := range files {
		e.pipe, e.series.GoesOn = f.pipe, i+1 < len(files)
		read(f.index)
	}
}

// lookInto returns files in the order of their first times. If there are several, it reads ahead
// to the first packet or line of each, or through whole packet captures.
func (e *env) lookInto(names []string, whole bool) (files []*inputFile) {
	held := false // a pipe hasn't been read to its end, and its writer may be that of the next one
	for i, name := range names {
		info, err := os.Stat(name)
		piped := name == "-" || err == nil && !info.Mode().IsRegular()
		f := &inputFile{index: i, apart: piped && held}
		files = append(files, f)
		if len(names) == 1 || piped && (held || slices.Index(names, name) < i) {
			continue
		}
		if e.listsSegments && !piped && listing.SegmentName.MatchString(filepath.Base(name)) {
			continue // opening each segment twice would take half as long again
		}
		switch r, err := e.open(name); {
		case err != nil:
			f.err = err
		case piped:
			front := new(bytes.Buffer)
			f.err = f.readAhead(name, io.TeeReader(io.LimitReader(r, maxLookahead), front), whole)
			f.partial, f.pipe = front.Len() == maxLookahead, io.MultiReader(front, r)
			held = whole && front.Len() > 0 && (f.lines || f.err != nil || f.partial)
		default:
			f.err = f.readAhead(name, r, whole)
			r.Close()
		}
	}
	slices.SortStableFunc(files, byTime)
	return files
}

// readAhead finds the kind of the file and its outline. Damage is left for the second reading.
func (f *inputFile) readAhead(name string, r io.Reader, whole bool) error {
	in, err := input.New(name, r, func(string) {})
	if err != nil {
		return err
	}
	if packets := in.Packets(); packets != nil && (!whole || in.Format == input.Packets) {
		f.Outline = talk.ReadOutline(packets, whole)
		return nil
	}
	if _, err := in.R.Peek(1); err == io.EOF {
		return err
	}
	if in.Format != input.JSON {
		return errNoCapture(in.Name)
	}
	f.lines, in.Only = true, 1
	_ = in.Frames(func(line *capture.Frame) error {
		f.First = timeOf(line)
		return nil
	})
	return nil
}
