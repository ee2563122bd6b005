// The part records: built batches at a real broker, and what clients and kafkawire read of them.

package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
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
		test := exec.CommandContext(x.ctx, "go", "test", "-count=1", "-v", "-run", "^TestBroker|^TestMockBrokerAnswersAsKafka", pkg)
		test.Dir = dir
		test.Env = append(os.Environ(), "KAFKAWIRE_BROKER="+address, "KAFKAWIRE_CONSUMER="+strings.Join(consumer, " "))
		if out, err := test.CombinedOutput(); err != nil || bytes.Contains(out, []byte("--- SKIP")) {
			return fmt.Errorf("go test %s: %v\n%s", pkg, err, out)
		}
	}
	fmt.Printf("records: a broker answers as OpenProduced does, and the manual reads committed records as franz-go does, %.0f s\n", time.Since(begun).Seconds())

	want, err := produceBuilt(x.ctx, address)
	if err != nil {
		return err
	}
	count := fmt.Sprint(bytes.Count(want, []byte("\n")))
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
// consumer prints them.
func produceBuilt(ctx context.Context, address string) (lines []byte, err error) {
	c, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	topic, err := kadm.NewClient(c).CreateTopic(ctx, 1, 1, map[string]*string{"max.message.bytes": new("4000000")}, builtTopic)
	if err != nil {
		return nil, err
	}
	random := rand.New(rand.NewPCG(1, 2))
	text := func(least, most int) []byte {
		b := make([]byte, least+random.IntN(most-least+1))
		for i := range b {
			b[i] = 'a' + byte(random.IntN(26))
		}
		return b
	}
	var b records.Builder
	defer b.Release()
	offset := 0
	for i := range 5 * 11 {
		h := records.NewBatchHeader()
		h.Attributes = h.Attributes.WithCodec(records.Codec(i % 5))
		b.Begin(h)
		for range min(1<<(i/5), 1000) {
			key, value, headers := text(1, 40), text(20, 32<<random.IntN(7)), make([]records.Header, random.IntN(5))
			shownKey, shownHeaders := string(key), []string{"NO_HEADERS"}
			if random.IntN(2) == 0 {
				key, shownKey = nil, "null"
			}
			for j := range headers {
				headers[j] = records.Header{Key: text(1, 20), Value: text(1, 70)}
				shownHeaders = append(shownHeaders[:j], fmt.Sprintf("%s:%s", headers[j].Key, headers[j].Value))
			}
			b.Append(time.Now().UnixMilli(), key, value, headers...)
			lines = fmt.Appendf(lines, "Offset:%d\t%s\t%s\t%s\n", offset, strings.Join(shownHeaders, ","), shownKey, value)
			offset++
		}
		batch, err := b.Finish()
		if err != nil {
			return nil, err
		}
		if err := produceField(ctx, c.SeedBrokers()[0], builtTopic, topic.ID, batch); err != nil {
			return nil, fmt.Errorf("batch %d, %s: %w", i, h.Attributes, err)
		}
		b.Release()
	}
	return lines, nil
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
