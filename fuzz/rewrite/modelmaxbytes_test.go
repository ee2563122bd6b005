// How the model cuts a Fetch response to MaxBytes, if no partition has waited for its turn yet.

package rewrite

import (
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

func (m *model) limited() bool {
	return m.key == fastcodec.Fetch && m.response && m.fetched != nil && m.maxBytes != nil
}

// hasEnough reports whether a partition gets no further batch after size bytes of edited ones. That is so
// if it has outgrown its field, and the response would be cut even if the edits removed all that follows.
func (m *model) hasEnough(field []byte, size int) bool {
	if !m.limited() || size <= len(field) {
		return false
	}
	following := len(m.body) - m.offsetOf(field) - len(field)
	written := fastcodec.SizePrefix + len(m.header) + m.offsetOf(field) + m.shift + size
	return written > int(m.maxBytes.Number) && m.growth+size-len(field) > following
}

// share has the batches that a partition keeps, and those that it could still get.
type share struct {
	kept *conform.Value
	rest []byte
}

// take moves n bytes to the kept batches.
func (s *share) take(n int) {
	s.kept.Bytes = append(s.kept.Bytes, s.rest[:n]...)
	s.rest = s.rest[n:]
}

// nextSize returns the size of the first batch. Where markers are allowed, empty ones go with the next.
func (m *model) nextSize(field []byte) (size int) {
	for {
		b, err := records.ParseBatch(field[size:])
		if err != nil {
			return len(field)
		}
		size += b.Size()
		if b.Count() != 0 || m.Records.NoMarkers {
			return size
		}
	}
}

// fit leaves out the batches for which there is no room.
func (m *model) fit() {
	size := 0
	for _, p := range m.partitions {
		size += len(p.get("Records").Bytes)
	}
	// The whole frame has to fit, unless the records then had less room than the broker gave them.
	limit := int(m.maxBytes.Number)
	room := max(size+limit-len(m.want()), min(size-m.growth, limit))
	if m.growth <= 0 || size <= room {
		return
	}
	m.wasCut = true

	var shares []*share // of the partitions that get their first batch
	for _, p := range m.partitions {
		s := &share{p.get("Records"), p.get("Records").Bytes}
		s.kept.Bytes = nil
		switch n := m.nextSize(s.rest); {
		case n == 0:
		case n > room && len(shares) > 0:
			p.waits = true
		default:
			s.take(n)
			room -= n
			shares = append(shares, s)
		}
	}
	slices.SortStableFunc(shares, func(a, b *share) int { return len(a.rest) - len(b.rest) })
	for i, s := range shares {
		others := room - room/(len(shares)-i)
		for n := m.nextSize(s.rest); n > 0 && room-n >= others; n = m.nextSize(s.rest) {
			s.take(n)
			room -= n
		}
	}
}
