package main

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/listoffsets"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

const emptiedTopic = "emptied"

// Kafka refuses an empty batch from a producer, so a server of the test's own has the log.
// librdkafka reads it, too, if KAFKAWIRE_PYTHON names a Python with confluent-kafka.
func TestConsumersReadPastEmptiedBatches(t *testing.T) {
	log, want := emptiedLog(t)
	address, count := serveLog(t, log), bytes.Count(want, []byte("\n"))
	consumers := map[string]func(ctx context.Context, address string, count int) ([]byte, error){"franz-go": franzLines, "sarama": saramaLines}
	if python := os.Getenv("KAFKAWIRE_PYTHON"); python != "" {
		consumers["librdkafka"] = func(ctx context.Context, address string, count int) ([]byte, error) {
			return exec.CommandContext(ctx, python, filepath.Join("python", "built.py"), address, emptiedTopic, fmt.Sprint(count)).Output()
		}
	}
	for name, consume := range consumers {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			if got, err := consume(ctx, address, count); err != nil || !bytes.Equal(got, want) {
				t.Errorf("read\n%s%v, want\n%s", got, err, want)
			}
		})
	}
}

// emptiedLog returns a log in which a record follows each empty batch, for every codec and both ways
// to begin a batch. lines has the records as Kafka's console consumer prints them.
func emptiedLog(t *testing.T) (log []records.Batch, lines []byte) {
	var b records.Builder
	defer b.Release()
	h := records.NewBatchHeader()
	finish := func() {
		data, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		batch, err := records.ParseBatch(bytes.Clone(data))
		if err != nil {
			t.Fatal(err)
		}
		log = append(log, batch)
		h.BaseOffset++
	}
	for codec := records.None; codec <= records.Zstd; codec++ {
		h.Attributes = h.Attributes.WithCodec(codec)
		for _, begin := range []func(records.BatchHeader){b.Begin, b.BeginExact} {
			begin(h)
			finish()
			value := []byte(codec.String())
			lines = appendConsoleLine(lines, int(h.BaseOffset), records.RecordData{Value: value})
			b.Begin(h)
			b.Append(time.Now().UnixMilli(), nil, value)
			finish()
		}
	}
	return log, lines
}

// serveLog starts a broker with one partition, whose batches have one offset each. It returns its address.
func serveLog(t *testing.T, log []records.Batch) string {
	var h proxy.Handler
	end := int64(len(log))
	h.HandleRequest(fastcodec.Metadata, func(r *proxy.Request) {
		self, resp := r.Session().LocalAddr().(*net.TCPAddr), metadata.NewResponseData()
		resp.Brokers = []metadata.ResponseBrokerData{{Host: []byte(self.IP.String()), Port: int32(self.Port)}}
		resp.AddPartition([]byte(emptiedTopic), fastcodec.UUID{Hi: 1}, 0).LeaderEpoch = -1
		r.Answer(&resp)
	})
	h.HandleRequest(fastcodec.ListOffsets, func(r *proxy.Request) {
		var req listoffsets.Request
		if r.Parse(&req) != nil {
			return
		}
		resp := listoffsets.NewResponseData()
		for p := range req.Partitions() {
			answer := resp.AddPartition(p.Topic(), p.Partition())
			answer.Offset = 0
			if p.Timestamp() == fastcodec.TimestampLatest {
				answer.Offset = end
			}
		}
		r.Answer(&resp)
	})
	h.HandleRequest(fastcodec.Fetch, func(r *proxy.Request) {
		var req fetch.Request
		if r.Parse(&req) != nil {
			return
		}
		resp := fetch.NewResponseData()
		for p := range req.Partitions() {
			answer := resp.AddPartition(p.Topic(), p.TopicID(), p.Partition())
			answer.HighWatermark, answer.LastStableOffset, answer.Records = end, end, []byte{}
			// With three batches, responses end with empty batches and with others.
			for _, batch := range log[min(p.FetchOffset(), end):min(p.FetchOffset()+3, end)] {
				answer.Records = append(answer.Records, batch.Bytes()...)
			}
		}
		r.Answer(&resp)
	})
	// librdkafka reads magic 2 only from a broker that lists Produce.
	h.HandleRequest(fastcodec.Produce, func(r *proxy.Request) { r.Close(nil) })
	s, err := proxy.NewServer(proxy.ServerOptions{Options: proxy.Options{Handler: &h}, Listen: "127.0.0.1:0"})
	if err == nil {
		err = s.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s.Addr().String()
}

func franzLines(ctx context.Context, address string, count int) (lines []byte, err error) {
	c, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumeTopics(emptiedTopic))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	for count > 0 && err == nil {
		fetches := c.PollFetches(ctx)
		for _, r := range fetches.Records() {
			lines = appendConsoleLine(lines, int(r.Offset), records.RecordData{Value: r.Value})
			count--
		}
		err = fetches.Err()
	}
	return lines, err
}

func saramaLines(ctx context.Context, address string, count int) (lines []byte, err error) {
	config := sarama.NewConfig()
	config.Consumer.Return.Errors = true
	c, err := sarama.NewConsumer([]string{address}, config)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	p, err := c.ConsumePartition(emptiedTopic, 0, sarama.OffsetOldest)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	for range count {
		select {
		case m := <-p.Messages():
			lines = appendConsoleLine(lines, int(m.Offset), records.RecordData{Value: m.Value})
		case err := <-p.Errors():
			return lines, err
		case <-ctx.Done():
			return lines, ctx.Err()
		}
	}
	return lines, nil
}
