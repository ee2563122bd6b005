// The logs of the part backlog, and their producers.

package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A backlogLog is the content of a partition. Its script has a word for each step:
//
//	kd      a batch with a record per letter: the edits drop or clear d, and keep the others
//	A:kd    such a batch of producer A, which is transactional if the log is
//	A+, A-  A commits or aborts
//	o, O    records with one key, of which the log cleaner leaves O
//	/k      a batch that begins a new segment, so that those before it can be cleaned
//
// It ends with a kept record, so that a consumer can't stop before a fault shows.
type backlogLog struct {
	name, script             string
	codec                    kgo.CompressionCodec
	transactional, compacted bool
}

// droppedAlone has more emptied batches than the ten that librdkafka accepts in responses without a record.
const droppedAlone = "d d d d d d k d d d d d d k"

var (
	plainLog = backlogLog{name: "plain", codec: kgo.SnappyCompression(),
		script: "d kk kd kk dk ddd kdd d dkd " + droppedAlone}
	transactionalLog = backlogLog{name: "transactional", transactional: true,
		script: "A:kd A:d A+ A:d A- A:k B:d A:d B:k d B- A:dk A+ B:dd A:k A:d B+ A- B:k B+ A:k A:d A+ " + droppedAlone}
	// The cleaner leaves the last batches of A and B empty. The batches after those exceed kafka-go's
	// MaxBytes in catchesUp: the first if it is enlarged, and the second as it is stored.
	compactedLog = backlogLog{name: "compacted", compacted: true,
		script: "kk A:o kkkk B:o kkkkkkkkkk ko od do C:o d dok d D:o kO /k " + droppedAlone}

	longLog     = backlogLog{name: "long", transactional: true, script: longScript()}
	longZstdLog = backlogLog{name: "long-zstd", transactional: true, script: longScript(), codec: kgo.ZstdCompression()}
)

// longScript returns transactions that fill three responses in fillsResponses. One record of ten is kept,
// in runs, so that whole batches are emptied.
func longScript() string {
	hundred := strings.Repeat("k", 10) + strings.Repeat("d", 90)
	return fmt.Sprintf("A:%s A+ A:%s A- A:%s A+ A:%s A- A:%sk A+",
		strings.Repeat(hundred, 4), hundred+hundred[:50], strings.Repeat(hundred, 3), hundred[50:], strings.Repeat(hundred, 4))
}

// storedRecord is a record of a script.
type storedRecord struct {
	offset  int64
	value   []byte // begins with its letter
	aborted bool
}

func (r storedRecord) cleaned() bool { return r.value[0] == 'o' }

// logStep is a word of a script.
type logStep struct {
	producer string
	records  []storedRecord // none if it ends a transaction
	commits  bool
	marker   int64 // the offset at which it ends the transaction
}

// logWriter produces a log to all partitions of a topic.
type logWriter struct {
	reading backlogReading
	log     backlogLog
	topic   string
	records []storedRecord
	starts  []int64 // where each partition is read from

	steps     []logStep // that are still to do
	old       int       // how many of them come before the new segment
	admin     *kadm.Client
	brokers   []string
	producers map[string]*kgo.Client
	open      map[*kgo.Client]bool // has a transaction
}

func newLogWriter(admin *kadm.Client, brokers []string, reading backlogReading, log backlogLog) *logWriter {
	w := &logWriter{reading: reading, log: log, topic: "backlog-" + reading.name + "-" + log.name,
		admin: admin, brokers: brokers, producers: map[string]*kgo.Client{}, open: map[*kgo.Client]bool{}}
	end := w.parse()
	w.starts = make([]int64, reading.partitions)
	if reading.partitions == 0 {
		for offset := range end {
			w.starts = append(w.starts, offset)
		}
	}
	return w
}

// parse sets steps, old and records, and returns the offset at which the log ends.
func (w *logWriter) parse() (offset int64) {
	random := rand.New(rand.NewPCG(1, 1))
	undecided := map[string][]int{} // indexes in w.records, by producer
	for word := range strings.FieldsSeq(w.log.script) {
		if word[0] == '/' {
			w.old, word = len(w.steps), word[1:]
		}
		if producer := strings.TrimRight(word, "+-"); producer != word {
			step := logStep{producer: producer, commits: word == producer+"+", marker: offset}
			for _, i := range undecided[producer] {
				w.records[i].aborted = !step.commits
			}
			delete(undecided, producer)
			w.steps = append(w.steps, step)
			offset++
			continue
		}
		producer, letters, named := strings.Cut(word, ":")
		if !named {
			producer, letters = "", word
		}
		for _, letter := range []byte(letters) {
			undecided[producer] = append(undecided[producer], len(w.records))
			w.records = append(w.records, storedRecord{offset: offset, value: backlogValue(random, letter, w.reading.valueSize)})
			offset++
		}
		w.steps = append(w.steps, logStep{producer: producer, records: w.records[len(w.records)-len(letters):]})
	}
	return offset
}

// backlogValue returns a value that zstd's fastest level compresses less than its default.
func backlogValue(random *rand.Rand, letter byte, size int) []byte {
	v := []byte{letter}
	for len(v) < size {
		v = binary.BigEndian.AppendUint64(v, random.Uint64())
		if random.IntN(3) == 0 {
			from := random.IntN(len(v) - 5)
			v = append(v, v[from:from+5]...)
		}
	}
	return v[:size]
}

// create creates the topic, and produces what consumers find there when they begin.
func (w *logWriter) create(ctx context.Context) error {
	configs := map[string]*string{}
	if w.log.compacted {
		configs["cleanup.policy"], configs["min.cleanable.dirty.ratio"], configs["segment.ms"] = new("compact"), new("0"), new("3600000")
	}
	if w.reading.byBatch {
		configs["segment.ms"] = new("1")
	}
	if _, err := w.admin.CreateTopic(ctx, int32(len(w.starts)), 1, configs, w.topic); err != nil {
		return err
	}
	stored := len(w.steps)
	if w.reading.live {
		stored = 0
		if w.log.compacted {
			stored = w.old + 1
		}
	}
	for range stored {
		if err := w.writeStep(ctx); err != nil {
			return err
		}
	}
	return nil
}

// writeLive produces the rest of the log. Before each step it waits until all consumers have asked for what they can get.
func (w *logWriter) writeLive(ctx context.Context, allAsked func(offset int64) bool) error {
	for len(w.steps) > 0 {
		err := pollUntil(ctx, "the consumers keep up", func() (bool, error) {
			stable, err := w.admin.ListCommittedOffsets(ctx, w.topic)
			p, ok := stable.Lookup(w.topic, 0)
			return ok && p.Err == nil && allAsked(p.Offset), err
		})
		if err == nil {
			err = w.writeStep(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// writeStep does the next step in all partitions.
func (w *logWriter) writeStep(ctx context.Context) error {
	step, sizes := w.steps[0], w.reading.batchSizes
	if sizes == nil {
		sizes = []int32{1 << 20}
	}
	for first, size := range sizes {
		c, err := w.producer(step.producer, size)
		if err != nil {
			return err
		}
		if step.records == nil {
			delete(w.open, c)
			err = c.EndTransaction(ctx, kgo.TransactionEndTry(step.commits))
		} else {
			err = w.produce(ctx, c, step, first, len(sizes))
		}
		if err != nil {
			return err
		}
	}
	w.steps, w.old = w.steps[1:], w.old-1
	if step.records != nil {
		return nil
	}
	// The broker writes markers after it has answered, and another producer could get ahead of them.
	return pollUntil(ctx, "the markers are written", func() (bool, error) {
		ends, err := w.admin.ListEndOffsets(ctx, w.topic)
		written := 0
		ends.Each(func(end kadm.ListedOffset) {
			if end.Offset > step.marker {
				written++
			}
		})
		return written == len(w.starts), err
	})
}

// producer returns the producer of that name with a limit for its batches.
func (w *logWriter) producer(name string, batchSize int32) (*kgo.Client, error) {
	id := fmt.Sprint(w.topic, name, batchSize)
	if c := w.producers[id]; c != nil {
		return c, nil
	}
	options := []kgo.Opt{kgo.SeedBrokers(w.brokers...), kgo.DefaultProduceTopic(w.topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ManualFlushing(), kgo.MaxBufferedRecords(1 << 20), kgo.ProducerBatchMaxBytes(batchSize),
		kgo.ProducerBatchCompression(w.log.codec), kgo.MetadataMinAge(100 * time.Millisecond)}
	if w.log.transactional && name != "" {
		options = append(options, kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	}
	c, err := kgo.NewClient(options...)
	if err == nil {
		w.producers[id] = c
	}
	return c, err
}

// produce sends the records of a step to every stride-th partition, from the first one on.
func (w *logWriter) produce(ctx context.Context, c *kgo.Client, step logStep, first, stride int) error {
	if w.log.transactional && step.producer != "" && !w.open[c] {
		w.open[c] = true
		if err := c.BeginTransaction(); err != nil {
			return err
		}
	}
	at := time.Now()
	if w.old > 0 { // a segment ends by the timestamps of its records
		at = at.Add(-2 * time.Hour)
	}
	var failure kgo.FirstErrPromise
	for p := first; p < len(w.starts); p += stride {
		for _, r := range step.records {
			key := fmt.Append(nil, "key ", r.offset)
			if r.value[0] == 'o' || r.value[0] == 'O' {
				key = []byte("overwritten")
			}
			c.Produce(ctx, &kgo.Record{Partition: int32(p), Key: key, Value: r.value, Timestamp: at}, failure.Promise())
		}
	}
	if err := c.Flush(ctx); err != nil {
		return err
	}
	return failure.Err()
}

// awaitCleaner waits until the log cleaner has removed the first overwritten record, and with it all, from each partition.
func (w *logWriter) awaitCleaner(ctx context.Context) error {
	first := slices.IndexFunc(w.records, storedRecord.cleaned)
	if first < 0 {
		return nil
	}
	offset := w.records[first].offset
	partitions := map[int32]kgo.Offset{}
	for p := range int32(len(w.starts)) {
		partitions[p] = kgo.NewOffset().At(offset)
	}
	return pollUntil(ctx, "the log is cleaned", func() (bool, error) {
		c, err := kgo.NewClient(kgo.SeedBrokers(w.brokers...), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{w.topic: partitions}))
		if err != nil {
			return false, err
		}
		defer c.Close()
		for seen := map[int32]bool{}; len(seen) < len(partitions); {
			fetches := c.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return false, err
			}
			for r := range fetches.RecordsAll() {
				if r.Offset == offset {
					return false, nil
				}
				seen[r.Partition] = true
			}
		}
		return true, nil
	})
}

func (w *logWriter) close() {
	for _, c := range w.producers {
		c.Close()
	}
}

// pollUntil calls done until it reports true or fails.
func pollUntil(ctx context.Context, what string, done func() (bool, error)) error {
	for end := time.Now().Add(4 * time.Minute); time.Now().Before(end) && ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		if ok, err := done(); ok || err != nil {
			return err
		}
	}
	return fmt.Errorf("gave up waiting until %s", what)
}
