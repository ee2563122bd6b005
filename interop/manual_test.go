// The code of docs/records.md and its Examples at a broker. readCommitted is in committed_test.go.

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

func printProduced(frames *fastcodec.Reader, req *produce.Request) error {
	frame, err := frames.Next()
	if err != nil {
		return err
	}
	defer frame.Release()
	h, body, err := fastcodec.ParseRequest(frame.Payload())
	if err != nil || h.Key() != fastcodec.Produce {
		return err
	}
	if err := req.Parse(body, h.Version()); err != nil {
		return err
	}
	for p := range req.Partitions() {
		if err := printRecords(p.Records()); err != nil {
			return err
		}
	}
	return nil
}

func printRecords(field []byte) error {
	r := records.Reader{Budget: math.MaxInt}
	defer r.Release()
	for r.Open(field); r.Next(); {
		x := r.Record()
		fmt.Printf("%d: %q = %q\n", x.Offset(), x.Key(), x.Value())
		for key, value := range x.Headers().All() {
			fmt.Printf("  %q: %q\n", key, value)
		}
	}
	return r.Err()
}

// appendProduced checks the records of a Produce request of version 3 or later, and appends them
// to the log of a topic with CreateTime. offset is the log's next offset.
func appendProduced(log, field []byte, version int16, offset int64, epoch int32) ([]byte, error) {
	r := records.Reader{Budget: math.MaxInt}
	defer r.Release()
	if err := r.OpenProduced(field, version); err != nil {
		return log, err
	}
	largest := int64(-1)
	for r.Next() {
		largest = max(largest, r.Record().Timestamp())
	}
	longer := append(log, field...)
	batch, err := records.ParseBatch(longer[len(log):])
	if err != nil {
		return log, err
	}
	err = errors.Join(batch.SetBaseOffset(offset), batch.SetLeaderEpoch(epoch),
		batch.SetMaxTimestamp(records.CreateTime, largest))
	if err != nil {
		return log, err
	}
	return longer[:len(log)+batch.Size()], nil // without an incomplete batch after it
}

func appendBatch(dst []byte, values [][]byte) ([]byte, error) {
	var b records.Builder
	defer b.Release()
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(records.Zstd)
	b.Begin(h)
	for _, value := range values {
		b.Append(time.Now().UnixMilli(), nil, value)
	}
	batch, err := b.Finish()
	return append(dst, batch...), err
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newLog is a new topic at the broker in KAFKAWIRE_BROKER, or else at the mock broker.
type newLog struct {
	client *kgo.Client
	topic  string
	id     [16]byte
	epoch  int32
}

func createLog(t *testing.T) *newLog {
	t.Helper()
	address := os.Getenv("KAFKAWIRE_BROKER")
	if address == "" {
		address = example(t, "mockbroker")
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(address))
	noError(t, err)
	t.Cleanup(c.Close)
	l := &newLog{client: c, topic: "manual-" + kafkaID()}
	for range 300 {
		req := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &l.topic}}, AllowAutoTopicCreation: true}
		resp, err := req.RequestWith(t.Context(), c.SeedBrokers()[0])
		noError(t, err)
		if topic := resp.Topics[0]; len(topic.Partitions) > 0 {
			l.id, l.epoch = topic.TopicID, topic.Partitions[0].LeaderEpoch
			return l
		}
		time.Sleep(100 * time.Millisecond)
	}
	t.Fatalf("topic %s wasn't created", l.topic)
	return nil
}

func (l *newLog) produce(t *testing.T, field []byte) error {
	return produceField(t.Context(), l.client.SeedBrokers()[0], l.topic, l.id, field)
}

// fetch returns partition 0 from offset 0, with the sizes that clients use by default.
func (l *newLog) fetch(t *testing.T) fetch.ResponsePartition {
	t.Helper()
	req, p := kmsg.NewFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes = 1 << 20
	req.Topics = []kmsg.FetchRequestTopic{{TopicID: l.id, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	theirs, err := req.RequestWith(t.Context(), l.client.SeedBrokers()[0])
	noError(t, err)
	var resp fetch.Response
	noError(t, resp.Parse(theirs.AppendTo(nil), theirs.Version))
	return resp.Topics().At(0).Partitions().At(0)
}

// The frames are kmsg's, and only the second is a Produce request.
func Example_printProduced() {
	batch, err := appendBatch(nil, [][]byte{[]byte("one"), []byte("two")})
	if err != nil {
		panic(err)
	}
	topic := kmsg.ProduceRequestTopic{Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}
	formatter := kmsg.NewRequestFormatter()
	sent := slices.Concat(
		formatter.AppendRequest(nil, &kmsg.MetadataRequest{Version: 12}, 1),
		formatter.AppendRequest(nil, &kmsg.ProduceRequest{Version: 9, Topics: []kmsg.ProduceRequestTopic{topic}}, 2))

	frames := fastcodec.NewReader(bytes.NewReader(sent), fastcodec.Limits{})
	var req produce.Request
	for err == nil {
		err = printProduced(frames, &req)
	}
	fmt.Println(err == io.EOF)
	// Output:
	// 0: "" = "one"
	// 1: "" = "two"
	// true
}

// TestBrokerStoresWhatTheManualAppends produces batches whose headers a broker has to correct.
func TestBrokerStoresWhatTheManualAppends(t *testing.T) {
	l, now := createLog(t), time.Now().UnixMilli()
	var log []byte
	offset := int64(0)
	for _, codec := range []records.Codec{records.None, records.Gzip, records.Zstd} {
		for _, edit := range []func(h *records.BatchHeader){
			func(*records.BatchHeader) {},
			func(h *records.BatchHeader) { h.MaxTimestamp = -1 },
			func(h *records.BatchHeader) { h.MaxTimestamp = now },
			func(h *records.BatchHeader) { h.MaxTimestamp = 2 * now },
			func(h *records.BatchHeader) { h.LeaderEpoch = 7 },
			// Kafka clears this bit of a producer, and keeps MaxTimestamp.
			func(h *records.BatchHeader) { h.Attributes |= records.LogAppendTimeBit },
			func(h *records.BatchHeader) {
				h.Attributes, h.MaxTimestamp = h.Attributes|records.LogAppendTimeBit, now+5
			},
		} {
			h := records.NewBatchHeader()
			h.Attributes, h.LastOffsetDelta, h.BaseTimestamp, h.MaxTimestamp = h.Attributes.WithCodec(codec), 2, now, now+30
			edit(&h)
			var b records.Builder
			b.BeginExact(h)
			for i, delta := range []int64{10, 30, 20} {
				b.AppendRecord(&records.RecordData{OffsetDelta: int32(i), TimestampDelta: delta})
			}
			batch, err := b.Finish()
			noError(t, err)
			field := slices.Concat(batch, batch[:20])
			b.Release()
			noError(t, l.produce(t, field))
			log, err = appendProduced(log, field, 9, offset, l.epoch)
			noError(t, err)
			offset += 3
		}
	}
	stored := l.fetch(t).Records()
	for ours, theirs := records.Batches(log), records.Batches(stored); ours.Next() && theirs.Next(); {
		if a, b := ours.Batch().Header(), theirs.Batch().Header(); a != b {
			t.Errorf("the manual stores %+v, the broker %+v", a, b)
		}
	}
	if !bytes.Equal(log, stored) {
		t.Errorf("the manual stores %d bytes, the broker %d others", len(log), len(stored))
	}
}

// TestBrokerBatchesThatCompressWell has many batches that together exceed the default budget, and
// one that does so alone.
func TestBrokerBatchesThatCompressWell(t *testing.T) {
	l, value := createLog(t), bytes.Repeat([]byte("health check passed "), 50_000)
	small, err := appendBatch(nil, [][]byte{value})
	noError(t, err)
	var m records.Mapper
	defer m.Release()
	small, _, err = m.Map(nil, small, func(_ records.Record, e *records.Edit) (keep bool) {
		e.AddHeader([]byte("gateway"), []byte("eu"))
		return true
	})
	noError(t, err)
	large, err := appendBatch(nil, slices.Repeat([][]byte{value}, 75))
	noError(t, err)
	const count = 150
	for _, field := range append(slices.Repeat([][]byte{small}, 75), large) {
		noError(t, l.produce(t, field))
	}

	_, err = appendProduced(nil, large, 9, 0, 0)
	noError(t, err)

	p, n := l.fetch(t), 0
	next, err := readCommitted(p, 0, func(r records.Record) {
		if bytes.Equal(r.Value(), value) {
			n++
		}
	})
	if err != nil || n != count || next != count {
		t.Errorf("readCommitted: %d records, next offset %d, %v", n, next, err)
	}

	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	noError(t, err)
	defer out.Close()
	stdout := os.Stdout
	os.Stdout = out
	err = printRecords(p.Records())
	os.Stdout = stdout
	noError(t, err)
	if info, err := out.Stat(); err != nil || info.Size() < int64(count*len(value)) {
		t.Errorf("printRecords has left out records: %v", err)
	}
}
