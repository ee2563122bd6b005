package main

import (
	"io"
	"os"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/show"
)

func printable(text string) string { return show.Printable(text) }

func count(n int, noun string) string { return show.Count(n, noun) }

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// barDelay is how long a command runs before it draws a progress bar.
const barDelay = 700 * time.Millisecond

// progress is a progress bar over the bytes of the input files. It draws only in add, so
// that no goroutine disturbs what is measured. A nil progress draws nothing.
type progress struct {
	bar         *progressbar.ProgressBar
	start       time.Time
	done, total int64
}

// newProgress returns a progress over total bytes, or nil if stderr isn't a terminal or
// total isn't known.
func (e *env) newProgress(text string, total int64) *progress {
	if !e.terminal || total <= 0 {
		return nil
	}
	bar := progressbar.NewOptions64(total, progressbar.OptionSetWriter(e.err), progressbar.OptionSetDescription(text),
		progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionSetWidth(40), progressbar.OptionClearOnFinish())
	e.bar = &progress{bar: bar, start: time.Now(), total: total}
	return e.bar
}

func (p *progress) add(n int) {
	if p == nil {
		return
	}
	p.done += int64(n)
	if time.Since(p.start) >= barDelay {
		// An error to draw doesn't matter. The file can have grown.
		_ = p.bar.Set64(min(p.done, p.total))
	}
}

// Write adds the length of b.
func (p *progress) Write(b []byte) (int, error) {
	p.add(len(b))
	return len(b), nil
}

// clear removes the bar from the screen; the next add draws it again.
func (p *progress) clear() {
	if p != nil && time.Since(p.start) >= barDelay {
		_ = p.bar.Clear()
	}
}
