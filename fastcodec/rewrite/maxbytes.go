// Fetch responses that edits have enlarged beyond their request's MaxBytes. A client refuses a response that is
// much larger, asks again, and gets the same one.

package rewrite

import (
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/fastcodec/internal/working"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// maxBytes returns the field of the API's request that limits the records of its response. It returns nil
// if there is none, or if those records aren't edited.
func (c *compiler) maxBytes() *schema.Field {
	if c.r.edits.Records.Response == nil {
		return nil
	}
	for _, m := range c.m.API.Messages {
		for _, f := range m.Root.Fields {
			if f.Role == schema.RoleMaxBytes && f.Versions.Has(c.version) {
				return f
			}
		}
	}
	return nil
}

// markMaxBytes has a request's limit noted in its Context.
func (c *compiler) markMaxBytes(root *node) {
	limit := c.maxBytes()
	if i := slices.IndexFunc(root.fields, func(f field) bool { return f.Schema == limit }); i >= 0 {
		c.markField(root, i, limit.Name)
		c.plan.limits = true
	}
}

// recordFields returns a program that stops only at the records of a response, and notes whose they are.
func (c compiler) recordFields() *message.Program {
	c.noted = 0
	root := newNode(message.New(c.m, c.version), nil, 0)
	root.each(func(n *node, at int, f *field) {
		if f.Schema.Type == schema.Records {
			c.markRecords(n, at, f)
			i := slices.IndexFunc(n.fields, func(f field) bool { return f.Schema.Role == schema.RolePartition })
			f.edit.records.index = c.need(n, i, at)
		}
	})
	b := &builder{c: &c}
	b.node(root)
	return b.Front(b.last)
}

// exceedsMaxBytes reports whether the frame is a response with a known limit below size.
func (e *editor) exceedsMaxBytes(size int) bool {
	return e.plan.recordFields != nil && e.ctx.limited && size > int(e.ctx.field)
}

// fit leaves batches out of the edited frame in dst, whose body begins at offset body.
//
// A broker counts only records against MaxBytes, but clients limit the frame. So the whole frame has to fit,
// unless that leaves the records less room than the broker gave them.
func (e *editor) fit(body int) {
	c := cutters.Get().(*cutter)
	defer cutters.Put(c)
	frame, limit := e.dst[e.start:], int(e.ctx.field)
	reader := fetchReader{rewriter: e.rewriter}
	if w := working.WatcherOf(e.rewriter.workSignal); w != nil {
		reader.pass = w.Pass
	}
	size := c.find(frame, e.plan.recordFields, body, maphash.Comparable(batchSeed, reader))
	room := max(limit-(len(frame)-size), min(limit, size-e.growth))
	if size > room {
		c.share(frame, e.rewriter.waiting.admit(frame, c.partitions, room))
		e.dst = e.dst[:e.start+c.cut(frame)]
	}
}

// fetchReader says whose partitions take turns. In the proxy, each connection has its own Rewriters.
type fetchReader struct {
	rewriter *Rewriter
	pass     int
}

// cutter has the memory for cutting one response.
type cutter struct {
	partitions []fetchedPartition // those with records
	compact    bool               // the lengths of their records
}

var cutters = sync.Pool{New: func() any { return new(cutter) }}

// fetchedPartition says where the records of a partition are in a frame, and how many of them stay.
type fetchedPartition struct {
	length, start, end int
	kept               int    // offset after the batches that stay
	key                uint64 // of its first batch in waitingBatches
	turn               uint64 // since which that batch waits
}

// next returns the size of the first batch that isn't kept yet. Bytes that are no whole batch count as one.
func (p *fetchedPartition) next(frame []byte) int {
	if it := records.Batches(frame[p.kept:p.end]); it.Next() {
		return len(it.Batch().Bytes())
	}
	return p.end - p.kept
}

var batchSeed = maphash.MakeSeed()

// find lists the partitions of a valid frame, and returns the size of their records.
func (c *cutter) find(frame []byte, program *message.Program, body int, reader uint64) (size int) {
	var offsets [maxSlots]int
	var r message.Reader
	defer r.Close()
	c.partitions = c.partitions[:0]
	r.Read(frame, program, body, 1, func(b []byte, o *message.Op, off int) int {
		if o.Code == noteOffset {
			offsets[o.Edit.(slot)] = off
			return off
		}
		start, end := message.Span(b, off, o)
		if start <= 0 || start == end {
			return end
		}
		var topic []byte
		of := o.Edit.(*edit).records
		if of.id != nil {
			topic = b[offsets[of.id.slot]:][:16]
		} else {
			topic = textAt(b, offsets[of.name.slot], of.name.text)
		}
		partition, baseOffset := b[offsets[of.index.slot]:][:4], b[start:min(start+8, end)]
		key := [...]uint64{reader, maphash.Bytes(batchSeed, topic), maphash.Bytes(batchSeed, partition), maphash.Bytes(batchSeed, baseOffset)}
		c.partitions = append(c.partitions, fetchedPartition{length: off, start: start, end: end, kept: start, key: maphash.Comparable(batchSeed, key)})
		c.compact = o.Compact
		size += end - start
		return end
	})
	return size
}

// share divides room evenly among the partitions that have their first batch. Those with the least
// to add go first, so that the others get what they leave.
func (c *cutter) share(frame []byte, room int) {
	wanted := func(p fetchedPartition) int {
		if p.kept == p.start {
			return 0
		}
		return p.end - p.kept
	}
	slices.SortStableFunc(c.partitions, func(a, b fetchedPartition) int { return cmp.Compare(wanted(a), wanted(b)) })
	for i := range c.partitions {
		p := &c.partitions[i]
		for part := room / (len(c.partitions) - i); wanted(*p) > 0; {
			size := p.next(frame)
			if size > part {
				break
			}
			p.kept, part, room = p.kept+size, part-size, room-size
		}
	}
}

// cut removes the batches that aren't kept, and returns the new size of the frame.
func (c *cutter) cut(frame []byte) int {
	slices.SortFunc(c.partitions, func(a, b fetchedPartition) int { return cmp.Compare(a.start, b.start) })
	out, copied := frame[:0], 0
	for _, p := range c.partitions {
		out = append(out, frame[copied:p.length]...)
		if c.compact {
			out = fastcodec.AppendUvarint(out, uint32(p.kept-p.start)+1)
		} else {
			out = binary.BigEndian.AppendUint32(out, uint32(p.kept-p.start))
		}
		out, copied = append(out, frame[p.start:p.kept]...), p.end
	}
	return len(append(out, frame[copied:]...))
}

// waitingBatches remembers the first batches of partitions for which a response had no room. The broker
// believes that it has served them, so it doesn't move them forward as it does with those that it leaves out itself.
//
// A batch is known by its fetchReader, topic, partition and offset. Consumers that share a Rewriter can take
// each other's turns, and so can two passes over one response. Ties are broken at random, so none always loses.
type waitingBatches struct {
	mu     sync.Mutex
	turn   uint64            // counts the responses that were cut
	since  map[uint64]uint64 // the turn in which a batch was first left out
	random rand.PCG
}

// maxWaiting bounds waitingBatches, which also has the batches of consumers that have gone.
const maxWaiting = 1 << 16

// admit keeps the first batches that fit in room, and returns the room that is left. Those that have waited
// longest go first, and the very first is kept whatever its size. So each gets its turn.
func (w *waitingBatches) admit(frame []byte, partitions []fetchedPartition, room int) (left int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.since == nil {
		w.since = make(map[uint64]uint64) // nothing has waited yet, so the broker's order holds
	} else {
		rand.New(&w.random).Shuffle(len(partitions), func(i, j int) { partitions[i], partitions[j] = partitions[j], partitions[i] })
	}
	w.turn++
	for i, p := range partitions {
		partitions[i].turn = cmp.Or(w.since[p.key], w.turn)
	}
	slices.SortStableFunc(partitions, func(a, b fetchedPartition) int { return cmp.Compare(a.turn, b.turn) })
	for i := range partitions {
		p := &partitions[i]
		if size := p.next(frame); size <= room || i == 0 {
			p.kept, room = p.kept+size, max(room-size, 0)
			delete(w.since, p.key)
		} else {
			w.since[p.key] = p.turn
		}
	}
	for key := range w.since { // in random order, so that no batch is always forgotten
		if len(w.since) <= maxWaiting {
			break
		}
		delete(w.since, key)
	}
	return room
}
