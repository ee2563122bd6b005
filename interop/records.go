// The part records: built batches at a real broker, and what clients and kafkawire read of them.

package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

const builtTopic = "built"

// records runs the tests that need a broker. Then it produces varied batches of every codec, and
// has other programs read them.
func (x *interop) records() error {
	begun, address := time.Now(), x.cluster.addresses(brokerPort)[0]
	consumer := java(x.ctx, x.here, x.classpath, "org.apache.kafka.tools.consumer.ConsoleConsumer").Args
	for dir, pkg := range map[string]string{filepath.Dir(x.here): "./fastcodec/records", x.here: "."} {
		test := exec.CommandContext(x.ctx, "go", "test", "-count=1", "-v", "-run", "^TestBroker|^TestMockBrokerAnswersAsKafka|^TestConsumersReadPastEmptiedBatches", pkg)
		test.Dir = dir
		test.Env = append(os.Environ(), "KAFKAWIRE_BROKER="+address, "KAFKAWIRE_CONSUMER="+strings.Join(consumer, " "))
		if slices.Contains(x.clients, "librdkafka") {
			test.Env = append(test.Env, "KAFKAWIRE_PYTHON="+x.python)
		}
		if out, err := test.CombinedOutput(); err != nil || bytes.Contains(out, []byte("--- SKIP")) {
			return fmt.Errorf("go test %s: %v\n%s", pkg, err, out)
		}
	}
	fmt.Printf("records: a broker answers as OpenProduced does, the manual reads committed records as franz-go does, and consumers read past emptied batches, %.0f s\n", time.Since(begun).Seconds())

	want, produced, err := produceBuilt(x.ctx, address)
	if err != nil {
		return err
	}
	count := fmt.Sprint(produced)
	fmt.Printf("records: a broker accepted %s records in built batches of every codec\n", count)
	readers := map[string][]string{"Java": append(consumer, "--bootstrap-server", address, "--topic", builtTopic, "--partition", "0",
		"--offset", "earliest", "--max-messages", count, "--timeout-ms", "60000", "--formatter-property", "print.offset=true",
		"--formatter-property", "print.headers=true", "--formatter-property", "print.key=true")}
	if slices.Contains(x.clients, "librdkafka") {
		readers["librdkafka"] = []string{x.python, filepath.Join(x.here, "python", "built.py"), address, builtTopic, count}
	}
	for name, args := range readers {
		got, err := x.output(args...)
		if err != nil {
			return err
		}
		if !bytes.Equal(got, want) {
			return fmt.Errorf("%s read other records than were built: %d bytes of text, want %d", name, len(got), len(want))
		}
		fmt.Printf("records: %s read them\n", name)
	}
	return x.listSegments(count)
}

// listSegments compares the output of kafkawire records with and without the tag kafkawiresafe.
func (x *interop) listSegments(count string) error {
	if err := x.build(filepath.Dir(x.here), "kafkawiresafe", "-tags", "kafkawiresafe", "./cmd/kafkawire"); err != nil {
		return err
	}
	var lists [2][]byte
	for i, program := range []string{"kafkawire", "kafkawiresafe"} {
		var err error
		lists[i], err = x.output(filepath.Join(x.dir, program), "records", "-strict", "-bytes", "0", filepath.Join(x.cluster.home(0), "data", builtTopic+"-0"))
		if err != nil {
			return err
		}
	}
	if !bytes.Equal(lists[0], lists[1]) || !bytes.Contains(lists[0], []byte(" batches, "+count+" records, ")) {
		return fmt.Errorf("kafkawire records: the lists with and without kafkawiresafe differ, or lack some of %s records", count)
	}
	fmt.Println("records: kafkawire records prints the same for the broker's segments with and without kafkawiresafe")
	return nil
}

// output runs a program and returns its standard output.
func (x *interop) output(args ...string) ([]byte, error) {
	var errs bytes.Buffer
	cmd := exec.CommandContext(x.ctx, args[0], args[1:]...)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", args[0], err, &errs)
	}
	return out, nil
}

// produceBuilt produces varied batches of every codec. It returns their records as Kafka's console
// consumer prints them, and their number.
func produceBuilt(ctx context.Context, address string) (lines []byte, count int, err error) {
	c, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		return nil, 0, err
	}
	defer c.Close()
	topic, err := kadm.NewClient(c).CreateTopic(ctx, 1, 1, map[string]*string{"max.message.bytes": new("4000000")}, builtTopic)
	if err != nil {
		return nil, 0, err
	}
	var b records.Builder
	defer b.Release()
	for _, batch := range builtBatches() {
		for codec := records.None; codec <= records.Zstd; codec++ {
			h := records.NewBatchHeader()
			h.Attributes = h.Attributes.WithCodec(codec)
			b.Begin(h)
			for _, d := range batch.records {
				b.Append(time.Now().UnixMilli(), d.Key, d.Value, d.Headers...)
				lines = appendConsoleLine(lines, count, d)
				count++
			}
			field, err := b.Finish()
			if err == nil {
				err = produceField(ctx, c.SeedBrokers()[0], builtTopic, topic.ID, field)
			}
			if err != nil {
				return nil, 0, fmt.Errorf("%d records of %s, %s: %w", len(batch.records), batch.payload, codec, err)
			}
			b.Release()
		}
	}
	return lines, count, nil
}

// appendConsoleLine appends a record as Kafka's console consumer prints it.
func appendConsoleLine(lines []byte, offset int, d records.RecordData) []byte {
	key, headers := string(d.Key), []string{"NO_HEADERS"}
	if d.Key == nil {
		key = "null"
	}
	for i, h := range d.Headers {
		headers = append(headers[:i], fmt.Sprintf("%s:%s", h.Key, h.Value))
	}
	return fmt.Appendf(lines, "Offset:%d\t%s\t%s\t%s\n", offset, strings.Join(headers, ","), key, d.Value)
}

// produceField sends a records field to partition 0, and again while a new topic has no leader.
func produceField(ctx context.Context, broker *kgo.Broker, topic string, id [16]byte, field []byte) error {
	req := kmsg.NewProduceRequest()
	req.Acks, req.TimeoutMillis = -1, 10000
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: field}}}}
	for try := 0; ; try++ {
		resp, err := req.RequestWith(ctx, broker)
		if err != nil {
			return err
		}
		if err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); !kerr.IsRetriable(err) || try == 100 {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}
