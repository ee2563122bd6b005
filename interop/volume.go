// Gigabytes through a proxy that adds a header to each record.

package main

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

const recordSize = 1000

// The last lines of Kafka's performance tools have the number of records and their rate. That
// of the consumer leaves out the time to join the group.
var (
	producerSummary = regexp.MustCompile(`(\d+) records sent, ([\d.]+) records/sec.*99\.9th`)
	consumerSummary = regexp.MustCompile(`(?m)^\d{4}-(?:[^,\n]+, ){4}(\d+), (?:[^,\n]+, ){4}([\d.]+)$`)
)

// volume moves x.megabytes with Kafka's performance tools, directly and through the proxy.
func (x *interop) volume() error {
	key, value := []byte("gateway"), []byte("interop")
	addHeader := func(_ records.Record, e *records.Edit) { e.AddHeader(key, value) }
	var o proxy.Options
	o.Edits.Records.Request = func(rewrite.Topic) func(records.Record, *records.Edit) { return addHeader }
	s, err := x.startServer(o)
	if err != nil {
		return err
	}
	defer s.Close()
	a, err := x.cluster.admin()
	if err != nil {
		return err
	}
	defer a.Close()
	broker, count := x.cluster.addresses(brokerPort)[0], x.megabytes*(1e6/recordSize)
	fmt.Printf("volume: %d MB in records of %d bytes\n", x.megabytes, recordSize)
	for _, way := range []struct {
		topic, bootstrap, headers string
		count                     int
	}{
		{"warm-up", broker, "", count / 10},
		{"direct", broker, "", count},
		{"proxy", s.Addr().String(), "gateway=interop", count},
	} {
		if _, err := a.CreateTopic(x.ctx, 3, 1, map[string]*string{"file.delete.delay.ms": new("0")}, way.topic); err != nil {
			return err
		}
		common := []string{"--bootstrap-server", way.bootstrap, "--topic", way.topic, "--num-records", fmt.Sprint(way.count)}
		produced, err := x.measure("ProducerPerformance", producerSummary, way.count, append(common,
			"--record-size", fmt.Sprint(recordSize), "--throughput", "-1", "--command-property", "batch.size=900000", "linger.ms=50"))
		if err != nil {
			return err
		}
		consumed, err := x.measure("ConsumerPerformance", consumerSummary, way.count, append(common, "--timeout", "60000"))
		if err != nil {
			return err
		}
		if stored, err := sizes(x.ctx, a, []string{way.topic}); err != nil || stored[way.topic] != int64(way.count) {
			return fmt.Errorf("the broker has %v records, want %d: %v", stored, way.count, err)
		}
		if err := checkStored(x.ctx, broker, way.topic, way.count, way.headers); err != nil {
			return err
		}
		fmt.Printf("  %-8s produce %4.0f MB/s, consume %4.0f MB/s, %d records with the headers %q\n", way.topic, produced, consumed, way.count, way.headers)
		if _, err := a.DeleteTopic(x.ctx, way.topic); err != nil {
			return err
		}
	}
	return nil
}

// measure runs a performance tool, checks its count of records, and returns MB/s.
func (x *interop) measure(tool string, summary *regexp.Regexp, count int, args []string) (float64, error) {
	ctx, cancel := context.WithTimeout(x.ctx, 10*time.Minute)
	defer cancel()
	jvm := []string{"-XX:TieredStopAtLevel=4", "-Xmx384m", "-Duser.language=en", "-Duser.country=US", "org.apache.kafka.tools." + tool}
	out, err := java(ctx, x.here, x.classpath, append(jvm, args...)...).CombinedOutput()
	m := summary.FindStringSubmatch(string(out))
	if err != nil || m == nil || m[1] != fmt.Sprint(count) {
		return 0, fmt.Errorf("%s didn't move %d records: %v\n%s", tool, count, err, out[max(0, len(out)-3000):])
	}
	perSecond, err := strconv.ParseFloat(m[2], 64)
	return perSecond * recordSize / 1e6, err
}

// checkStored reads a topic from the broker, and checks the size and headers of each record.
func checkStored(ctx context.Context, broker, topic string, count int, headers string) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	c, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.ConsumeTopics(topic))
	if err != nil {
		return err
	}
	defer c.Close()
	for count > 0 {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("%d records are missing: %w", count, err)
		}
		for r := range fetches.RecordsAll() {
			got := ""
			for _, h := range r.Headers {
				got += h.Key + "=" + string(h.Value)
			}
			if count--; got != headers || len(r.Value) != recordSize {
				return fmt.Errorf("partition %d, offset %d: %d bytes, headers %q", r.Partition, r.Offset, len(r.Value), got)
			}
		}
	}
	return nil
}
