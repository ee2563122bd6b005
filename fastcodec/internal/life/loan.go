//go:build kafkawiredebug

package life

import (
	"bytes"
	"slices"
)

// Loan has the copies of frames that one call of a user's function gets. They end when the
// function returns, while the originals go on to be forwarded and reused.
type Loan struct {
	open   bool
	parts  []*[]byte
	copies []lentCopy
}

type lentCopy struct{ original, lent []byte }

// Open begins the loan. parts are the lender's slices that can lie in a frame. Lend moves them
// into the frame's copy, and Close moves them back.
func (l *Loan) Open(parts ...*[]byte) { *l = Loan{open: true, parts: parts} }

// Lend returns a copy of frame. It returns frame itself if that is such a copy, or if l isn't open.
func (l *Loan) Lend(frame []byte) []byte {
	if !l.open || slices.ContainsFunc(l.copies, func(c lentCopy) bool { return liesIn(frame, c.lent) }) {
		return frame
	}
	lent := bytes.Clone(frame)
	begin(lent, returnedLoan)
	l.move(frame, lent)
	l.copies = append(l.copies, lentCopy{frame, lent})
	return lent
}

// Close ends the copies. The originals get what was changed in place, such as a throttle time.
func (l *Loan) Close() {
	for _, c := range l.copies {
		copy(c.original, c.lent)
		l.move(c.lent, c.original)
		End(c.lent)
	}
	*l = Loan{}
}

// move makes the parts that lie in from refer to the same place in to.
func (l *Loan) move(from, to []byte) {
	for _, part := range l.parts {
		if liesIn(*part, from) {
			*part = to[address(*part)-address(from):][:len(*part)]
		}
	}
}

// liesIn reports whether part begins in buf.
func liesIn(part, buf []byte) bool { return address(part)-address(buf) < uintptr(len(buf)) }
