package records

import (
	"fmt"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// These are the rules for a batch that Builder.Begin starts. They allow what brokers store, which
// is more than they accept from producers: offsets with gaps, control batches and empty ones.

// brokenRule is the error of Finish for a batch that breaks one of them.
type brokenRule string

func (r brokenRule) Error() string { return "records: " + string(r) }
func (brokenRule) Unwrap() error   { return fastcodec.CodeInvalidRecord.Err() }

// failOffset fails the batch for a record whose offset doesn't follow the last one.
func (b *Builder) failOffset(delta int64) {
	if b.exact || b.err != nil {
		return
	}
	base := b.header.BaseOffset
	if b.count == 0 {
		b.fail(brokenRule(fmt.Sprintf("offset %d is below the base offset %d", base+delta, base)))
	} else {
		b.fail(brokenRule(fmt.Sprintf("offset %d repeats or goes back after %d", base+delta, base+b.nextDelta-1)))
	}
}

// checkRules checks the header of the current batch, and its records if they are control records.
func (b *Builder) checkRules() error {
	h := &b.header
	control := h.Attributes.Has(ControlBit)
	switch {
	case h.ProducerID < 0 && h.Attributes.Has(TransactionalBit):
		return brokenRule("a transactional batch needs a ProducerID")
	case h.ProducerID >= 0 && h.ProducerEpoch < -1:
		return brokenRule("ProducerEpoch is below -1")
	case h.ProducerID >= 0 && h.BaseSequence < 0 && !control:
		return brokenRule("a batch with a ProducerID needs a BaseSequence")
	case h.BaseOffset < 0:
		return brokenRule("BaseOffset is negative")
	case b.count == 0 && h.LastOffsetDelta < 0:
		return brokenRule("LastOffsetDelta is negative")
	case b.count == 0:
		return nil
	case h.BaseOffset+(b.nextDelta-1) < h.BaseOffset:
		return ErrTooLarge
	case h.Attributes.Has(LogAppendTimeBit) && h.MaxTimestamp == -1:
		return brokenRule("a batch with LogAppendTimeBit needs that time as MaxTimestamp")
	case control:
		return b.checkControlRecords()
	}
	return nil
}

func (b *Builder) checkControlRecords() error {
	for pos := b.n - b.RecordsSize(); pos < b.n; {
		p := parser{data: b.data[:b.n], pos: pos, short: fastcodec.ErrShort}
		f := p.record()
		if p.err != nil { // the Builder wrote it, so only a size can be beyond the parser
			return ErrTooLarge
		}
		keyVersion, t, hasType := ParseControlKey(f.key.of(p.data))
		valueVersion, _, hasEpoch := ParseEndTxn(f.value.of(p.data))
		switch {
		case !hasType:
			return brokenRule("a record in a control batch needs a key of 4 bytes")
		case keyVersion < 0:
			return brokenRule("the key of a control record has a negative version")
		case t != ControlAbort && t != ControlCommit: // the other rules are for markers
		case !hasEpoch:
			return brokenRule("a transaction marker needs a value of 6 bytes")
		case valueVersion < 0:
			return brokenRule("the value of a transaction marker has a negative version")
		case !b.header.Attributes.Has(TransactionalBit):
			return brokenRule("a transaction marker needs TransactionalBit and a ProducerID")
		case b.count > 1:
			return brokenRule("a transaction marker must be the only record of its batch")
		}
		pos = f.end
	}
	return nil
}
