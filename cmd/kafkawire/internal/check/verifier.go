package check

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/input"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
)

// tally counts lines. A file that can't be read counts as failed.
type tally struct{ lines, failed int }

// Verifier checks inputs and counts the results.
type Verifier struct {
	Say func(string) // prints a failure

	rewriter
	in      *input.Input
	calls   calls
	text    []byte
	batches batchVerifier

	buffers, frames                                               tally // of records files, and of all others
	header, json, fromJSON, fromStruct, verdict, opaque, trailing int
	rules                                                         [verify.Rules]int

	// About the current line:
	title    string
	problems int
	// shown is the number of failures that were described.
	shown int
}

// Fail counts a file that can't be opened.
func (v *Verifier) Fail() { v.frames.failed++ }

// Report prints the results. It returns the number of frames that are unknown.
func (v *Verifier) Report(w io.Writer) (opaque int) {
	if r := &v.rules; v.frames != (tally{}) {
		fmt.Fprintf(w, "classes: D1 %d, D2 %d, D3 %d, D4 %d, D5 %d", r[verify.D1], r[verify.D2], r[verify.D3], r[verify.D4], r[verify.D5])
		if r[verify.D6] > 0 {
			fmt.Fprintf(w, ", D6 %d", r[verify.D6])
		}
		fmt.Fprintln(w)
		fmt.Fprintf(w, "verify: %d frames, header %d, json %d, from-json %d, from-struct %d, verdict %d, opaque %d, trailing %d, failed %d\n",
			v.frames.lines, v.header, v.json, v.fromJSON, v.fromStruct, v.verdict, v.opaque, v.trailing, v.frames.failed)
	}
	if b := &v.batches; v.buffers != (tally{}) {
		fmt.Fprintf(w, "verify: %d buffers, batches %d, records %d, rebuilt %d, failed %d\n", v.buffers.lines, b.batches, b.records, b.rebuilt, v.buffers.failed)
	}
	return v.opaque
}

// Read checks an input. An error concerns it as a whole.
func (v *Verifier) Read(in *input.Input) error {
	v.in = in
	v.calls.reset()
	var first *tally // that of the first known form also counts what has no form
	var formless tally
	err := in.Each(func(f *capture.Frame, err error) error {
		v.title, v.problems = f.Title(), 0
		of := &v.frames
		switch {
		case f.Is(capture.Unknown):
			of, err = &formless, errors.New("members of none of the forms: vectors, verdicts, data, records, captures")
		case f.Line == nil && err != nil:
			of = &formless
		case f.Is(capture.Batches):
			of, err = &v.buffers, v.records(f.Line)
		case f.Is(capture.Verdict):
			err = v.judged(f)
		case f.Is(capture.Data):
			err = v.alone(f)
		case err != nil:
		case f.Is(capture.Vector):
			err = v.vector(f)
		default:
			err = v.captured(f)
		}
		if of.lines++; of != &formless {
			first = cmp.Or(first, of)
		}
		if err != nil { // the line is malformed; failed checks have called problem
			v.title = ""
			v.problem("line", err)
		}
		if v.problems == 0 {
			return nil
		}
		of.failed++
		return input.ErrFailed
	})
	if err != nil && !errors.Is(err, input.ErrFailed) {
		formless.failed++
	}
	first = cmp.Or(first, &v.frames)
	first.lines += formless.lines
	first.failed += formless.failed
	return err
}

// problem records that the current line failed a check.
func (v *Verifier) problem(check string, err error) {
	v.problems++
	if v.shown++; v.shown > input.ShownFailures {
		return
	}
	title := v.title
	if title != "" {
		title += ": "
	}
	v.Say(fmt.Sprintf("%s: %s%s: %v", v.in.Where(), title, check, err))
	if v.shown == input.ShownFailures {
		v.Say("... further failures are counted only")
	}
}
