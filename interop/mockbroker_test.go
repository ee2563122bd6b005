package main

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// With KAFKAWIRE_BROKER set to a cluster of one node, the test asks that in place of the mock.
func TestMockBrokerAnswersAsKafka(t *testing.T) {
	address, ctx, topic := os.Getenv("KAFKAWIRE_BROKER"), t.Context(), "mock-"+kafkaID()
	// Kafka 4.4.0 has no rule for offset deltas. The mock answers as its later releases do.
	var repeated, skipped error = kerr.UnknownServerError, nil
	if address == "" {
		address = example(t, "mockbroker")
		repeated, skipped = kerr.InvalidRecord, kerr.InvalidRecord
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(err)
	defer c.Close()
	now := time.Now().UnixMilli()
	at := func(ms int64) *kgo.Record { return &kgo.Record{Timestamp: time.UnixMilli(now + ms)} }
	must(c.ProduceSync(ctx, at(10), at(30), at(20), &kgo.Record{Topic: topic + "-other"}).FirstErr())
	broker := c.SeedBrokers()[0]

	m, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}, {Topic: new("a b")}}}).RequestWith(ctx, broker)
	must(err)
	slices.SortFunc(m.Topics, func(a, b kmsg.MetadataResponseTopic) int { return int(a.ErrorCode - b.ErrorCode) })
	if len(m.Topics) != 2 || m.Topics[1].ErrorCode != kerr.InvalidTopicException.Code || m.ClusterID == nil || m.ControllerID != m.Brokers[0].NodeID {
		t.Fatalf("Metadata: %+v", m)
	}

	// librdkafka compresses only for brokers that advertise these versions.
	asked := kmsg.NewApiVersionsRequest()
	asked.ClientSoftwareName, asked.ClientSoftwareVersion = "test", "1"
	versions, err := asked.RequestWith(ctx, broker)
	must(err)
	for _, key := range []kmsg.Key{kmsg.Produce, kmsg.FindCoordinator} {
		if !slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key.Int16() && k.MinVersion == 0 }) {
			t.Errorf("%s v0 isn't advertised", key.Name())
		}
	}
	// It sends magic 2 only if Fetch v4 is there, and zstd only with v10.
	if !slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.Fetch.Int16() && k.MinVersion <= 4 && k.MaxVersion >= 10
	}) {
		t.Error("Fetch v4 to v10 aren't advertised")
	}

	for timestamp, want := range map[int64][2]int64{now + 10: {0, now + 10}, now + 15: {1, now + 30}, now + 31: {-1, -1},
		-1: {3, -1}, -2: {0, -1}, -3: {1, now + 30}, -4: {0, -1}, -5: {-1, -1}} {
		req := kmsg.NewListOffsetsRequest()
		req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: timestamp}}}}
		resp, err := req.RequestWith(ctx, broker)
		must(err)
		if p := resp.Topics[0].Partitions[0]; [2]int64{p.Offset, p.Timestamp} != want {
			t.Errorf("ListOffsets %d: %+v, want %v", timestamp, p, want)
		}
	}

	// Old versions lack the leader epoch.
	old, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.MaxVersions(kversion.V1_1_0()))
	must(err)
	defer old.Close()
	for client, epoch := range map[*kgo.Client]int32{c: 0, old: -1} {
		ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
		if end, _ := ends.Lookup(topic, 0); err != nil || end.Offset != 3 || end.LeaderEpoch != epoch {
			t.Errorf("ListOffsets: %+v, %v, want leader epoch %d", end, err, epoch)
		}
	}

	id := m.Topics[0].TopicID
	for _, test := range []struct {
		id        [16]byte
		partition int32
		offset    int64
		want      error
	}{{id, 0, 3, nil}, {id, 0, 4, kerr.OffsetOutOfRange}, {id, 0, -1, kerr.OffsetOutOfRange}, {id, 99, 0, kerr.UnknownTopicOrPartition}, {[16]byte{9}, 0, 0, kerr.UnknownTopicID}} {
		req, p := kmsg.NewFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset = test.partition, test.offset
		req.Topics = []kmsg.FetchRequestTopic{{TopicID: test.id, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		resp, err := req.RequestWith(ctx, broker)
		must(err)
		if p := resp.Topics[0].Partitions[0]; !errors.Is(kerr.ErrorForCode(p.ErrorCode), test.want) || p.RecordBatches == nil {
			t.Errorf("Fetch %+v: %+v", test, p)
		}
	}

	for _, test := range []struct {
		name  string
		codec records.Codec
		edit  func(h *records.BatchHeader, second *records.RecordData)
		times int
		want  error
	}{
		{"base offset", records.None, func(h *records.BatchHeader, _ *records.RecordData) { h.BaseOffset = 7 }, 1, kerr.InvalidRecord},
		{"no sequence", records.None, func(h *records.BatchHeader, _ *records.RecordData) { h.ProducerID, h.ProducerEpoch = 5, 0 }, 1, kerr.InvalidRecord},
		{"control", records.None, func(h *records.BatchHeader, _ *records.RecordData) { h.Attributes |= records.ControlBit }, 1, kerr.InvalidRecord},
		{"no transactional id", records.None, func(h *records.BatchHeader, _ *records.RecordData) {
			h.Attributes, h.ProducerID, h.ProducerEpoch, h.BaseSequence = records.TransactionalBit, 5, 0, 0
		}, 1, kerr.TransactionalIDAuthorizationFailed},
		{"two batches", records.None, func(*records.BatchHeader, *records.RecordData) {}, 2, kerr.InvalidRecord},
		{"repeated offset", records.Gzip, func(_ *records.BatchHeader, d *records.RecordData) { d.OffsetDelta = 0 }, 1, repeated},
		{"skipped offsets", records.None, func(_ *records.BatchHeader, d *records.RecordData) { d.OffsetDelta = 1000 }, 1, skipped},
		{"valid", records.Gzip, func(*records.BatchHeader, *records.RecordData) {}, 1, nil},
	} {
		h, second := records.NewBatchHeader(), records.RecordData{OffsetDelta: 1}
		h.Attributes, h.LastOffsetDelta = h.Attributes.WithCodec(test.codec), 1
		test.edit(&h, &second)
		var b records.Builder
		b.BeginExact(h)
		b.AppendRecord(&records.RecordData{})
		b.AppendRecord(&second)
		batch, err := b.Finish()
		must(err)
		if err := produceField(ctx, broker, topic, id, bytes.Repeat(batch, test.times)); !errors.Is(err, test.want) {
			t.Errorf("Produce, %s: %v, want %v", test.name, err, test.want)
		}
	}

	a, offset := kadm.NewClient(c), kadm.Offset{Topic: topic, At: 2, LeaderEpoch: -1, Metadata: "note"}
	must(a.CommitAllOffsets(ctx, topic, kadm.Offsets{topic: {0: offset}}))
	all, err := a.FetchOffsets(ctx, topic)
	if got, _ := all.Lookup(topic, 0); err != nil || got.At != 2 || got.Metadata != "note" {
		t.Errorf("OffsetFetch for all topics: %+v, %v", all, err)
	}
}
