package listing

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/input"
	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/show"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
	"github.com/kafkawire/kafkawire/internal/inspect/identify"
)

// maxRead is the maximum size of a segment that can't be mapped.
const maxRead = 128 << 20

// Read lists the records in an input, whose file has a name.
func (l *Lister) Read(name string, in *input.Input) error {
	o := origin{file: in.Name, internal: cmp.Or(l.Topic, internalTopic(name))}
	if front, _ := in.R.Peek(in.R.Size()); in.Format != input.Binary || !isSegment(name, front) && !isNoise(front) {
		return in.Each(func(f *capture.Frame, err error) error {
			switch o.line, o.frame = in.Line(), in.Frame(); {
			case f.Is(capture.Batches):
				if field := f.Line.Hex("bytes"); f.Line.Err == nil {
					l.field(o, in.Where(), field, 0, false)
				}
				return f.Line.Err
			case err != nil:
				return err
			case f.Message != nil:
				return capture.ErrNoFrame
			}
			return input.At(f.Title(), cmp.Or(l.frame(o, in.Where(), f), f.Fault))
		})
	}
	data, err := in.ReadAll(maxRead)
	if len(data) > maxRead {
		return fmt.Errorf("%s: %w; only a segment in a file that isn't compressed can be larger", in.Name, err)
	}
	o.segment = true
	l.field(o, in.Name, data, 0, false)
	return input.At(in.Name, err)
}

// isNoise reports whether binary data begins like no frame or other protocol. It can be a segment
// whose first batch is damaged.
func isNoise(front []byte) bool {
	_, _, _, err := fastcodec.Limits{Frame: input.MaxSize}.Split(front)
	return err != nil && identify.CheckProtocol(front) == nil
}

// frame lists the records in a frame.
func (l *Lister) frame(o origin, where string, f *capture.Frame) error {
	p, err := f.Split()
	if err != nil {
		return err
	}
	if p.BodyLayout == nil {
		switch p.Key {
		case fastcodec.Produce, fastcodec.Fetch, fastcodec.ShareFetch, fastcodec.FetchSnapshot:
			return errors.New("unknown version, which may hold records")
		}
		return nil
	}
	produced := l.Reader.Strict && p.Key == fastcodec.Produce
	_, err = p.BodyLayout.Walk(p.Body, &recordsFinder{names: &l.names, empty: produced, found: func(topic string, partition int, n *layout.Node) {
		o.api, o.topic, o.partition, o.internal = fmt.Sprintf("%s %s", p.Key, f.Kind()), topic, partition, layout.InternalTopic(topic)
		where, at := fmt.Sprintf("%s: %s, topic %s, partition %d", where, f.Title(), topic, partition), len(f.Data)-len(p.Body)+n.Offset+n.LengthSize
		row := l.row(o)
		broken := row.broken
		l.field(o, where, n.Content, at, layout.BeginsInBatch(n.Name, n.Content))
		if produced && row.broken == broken { // or the reason has been reported
			l.checkProduced(&o, where, n.Content, at, p.BodyLayout.Version())
		}
	}})
	return err
}

// checkProduced reports the records field of a Produce request as broken if a broker would refuse it.
func (l *Lister) checkProduced(o *origin, where string, field []byte, at int, version int16) {
	defer l.Reader.Release()
	if err := l.Reader.OpenProduced(field, version); err != nil {
		if first, _ := records.ParseBatch(field); strings.Contains(err.Error(), "more than one batch") {
			at += first.Size()
		}
		if l.row(*o).broken++; l.JSON {
			l.print(o, &jsonBatch{At: at, Error: err.Error()})
		}
		l.Problem(fmt.Errorf("%s: at %d: %w", where, at, err))
	}
}

// recordsFinder is a visitor that finds the records fields of a body, and the topic and
// partition of each.
type recordsFinder struct {
	names *fastcodec.TopicNames // learns those that the body has with ids
	empty bool                  // find empty and null fields, too
	found func(topic string, partition int, n *layout.Node)

	topic     []byte // the name; newer versions have only the id
	id        fastcodec.UUID
	depth     int // of these fields
	partition int
}

func (f *recordsFinder) Open(n *layout.Node) {
	if n.Kind == layout.Struct && n.Depth < f.depth {
		f.topic, f.id = nil, fastcodec.UUID{} // the next topic
	}
}

func (f *recordsFinder) Close(*layout.Node) {}

func (f *recordsFinder) Leaf(n *layout.Node) {
	switch n.Entity() {
	case layout.EntityTopic:
		f.topic, f.depth = n.Content[:min(len(n.Content), 249)], n.Depth // Kafka has no longer names
	case layout.EntityTopicID:
		f.id, _ = fastcodec.ConsumeUUID(n.Content)
		f.depth = n.Depth
		f.names.Learn(f.topic, f.id)
	case layout.EntityPartition:
		f.partition = int(n.Value)
	}
	if n.Kind == layout.Records && (f.empty || len(n.Content) > 0) {
		f.found(show.Printable(f.names.Name(f.topic, f.id)), f.partition, n)
	}
}
