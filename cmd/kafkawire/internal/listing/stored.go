package listing

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// storedCheck finds the well-formed batches of a segment or a response that consumers stop at or
// misread. A nil storedCheck finds nothing.
type storedCheck struct {
	next       int64 // the lowest offset that the following batch may have
	mayRestart bool  // the input can be a producer's batches, which all begin at 0
	restarted  bool  // it was taken for those

	// These describe the current batch.
	intact    bool
	base      int64
	low, high int64 // the offsets that its next record may have
	err       error // its first fault
}

// newStoredCheck returns nil without Strict, and for the records of a Produce request.
func (l *Lister) newStoredCheck(o *origin, c content) *storedCheck {
	if !l.Strict || c.produced {
		return nil
	}
	if o.segment && l.segment != nil {
		return &storedCheck{next: l.segment.lowestOffset(l.previous)}
	}
	oneLog := o.api != "" || kindOf(o.file) == segmentKind || strings.Contains(filepath.Base(o.file), ".log")
	return &storedCheck{mayRestart: !oneLog}
}

// begin checks the header of the next batch. One that isn't intact has been reported, and its
// offsets prove nothing.
func (c *storedCheck) begin(b records.Batch, intact bool) {
	if c == nil {
		return
	}
	c.intact, c.base, c.err = intact, b.BaseOffset(), nil
	if !intact {
		c.next = 0
		return
	}
	if c.mayRestart = c.mayRestart && c.base == 0; c.mayRestart {
		c.next, c.restarted = 0, c.restarted || c.base < c.next
	}
	c.low, c.high = c.base, b.LastOffset()
	// The header of a compressed message has only the offset of its last record. So has a batch
	// that a Builder has converted from one.
	if b.LastOffsetDelta() == 0 && b.Count() != 1 {
		c.low = c.next
	}
	switch {
	case b.Count() == 0 && b.Codec() != records.None:
		c.fail("it has no records but names the codec %v, which stops consumers", b.Codec())
	case c.restarted && c.base != 0:
		c.restarted = false
		c.fail("the preceding batches all begin at 0, which makes consumers skip records")
	case c.base < c.next:
		c.fail("offsets repeat or fall, which makes consumers skip records: want %d or more", c.next)
	case b.NextOffset() < c.base:
		c.fail("its last offset is %d, which sends consumers back", c.high)
	}
	c.next = max(b.NextOffset(), 0)
}

// record checks the offset of the next record in the current batch.
func (c *storedCheck) record(offset int64) {
	switch {
	case c == nil || !c.intact || c.err != nil:
	case offset < c.low:
		c.fail("offsets repeat or fall, which makes consumers skip records: a record has %d, want %d or more", offset, c.low)
	case offset > c.high:
		c.fail("an offset leaves the batch, which makes consumers skip records: a record has %d, want at most %d", offset, c.high)
	default:
		c.low = offset + 1
	}
}

func (c *storedCheck) fail(format string, args ...any) {
	c.err = fmt.Errorf("batch at offset %d: %s", c.base, fmt.Sprintf(format, args...))
}

// appendError appends the fault of the current batch to errs, if it has one.
func (c *storedCheck) appendError(errs []error) []error {
	if c == nil || c.err == nil {
		return errs
	}
	return append(errs, c.err)
}
