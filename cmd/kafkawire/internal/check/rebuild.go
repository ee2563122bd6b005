package check

import (
	"errors"
	"fmt"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
)

// batchReplayer is a visitor that verifies the batches in a body, and builds the uncompressed ones
// again.
type batchReplayer struct {
	reader    records.Reader
	rebuilder verify.Rebuilder

	batches, verified, uncompressed, equal int
	err                                    error // of the current body
}

// replay replays the batches in a frame that has been parsed.
func (b *batchReplayer) replay(p *parts) error {
	b.err = nil
	_, err := p.BodyLayout.Walk(p.Body, b)
	return errors.Join(err, b.err)
}

func (*batchReplayer) Open(*layout.Node)  {}
func (*batchReplayer) Close(*layout.Node) {}

func (b *batchReplayer) Leaf(n *layout.Node) {
	if n.Kind != layout.Records || layout.BeginsInBatch(n.Name, n.Content) {
		return
	}
	batches := records.Batches(n.Content)
	for batches.Next() {
		if err := b.batch(batches.Batch()); err != nil && b.err == nil {
			b.err = fmt.Errorf("%s, body offset %d: %w", n.Name, n.Offset+n.LengthSize+batches.Position(), err)
		}
	}
	if b.err == nil {
		b.err = batches.Err()
	}
}

func (b *batchReplayer) batch(batch records.Batch) error {
	defer b.reader.Release()
	b.reader.Budget = math.MaxInt
	b.batches++
	if err := b.reader.OpenChecked(batch); err != nil {
		return err
	}
	b.verified++
	if batch.Codec() != records.None { // the bytes depend on the compressor
		return nil
	}
	b.uncompressed++
	if err := b.rebuilder.Check(batch); err != nil {
		return err
	}
	b.equal++
	return nil
}
