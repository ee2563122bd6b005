// The part stored: the records that a real broker writes to __consumer_offsets and
// __transaction_state, compared with what kafka-dump-log prints.

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kafkawire/kafkawire/internal/testkit/storedtest"
)

const storedTopic = "stored"

// storedKinds are the types that useCoordinators makes a broker write and delete. Kafka 4.4 writes
// no LegacyOffsetCommit, and ConsumerGroupPartitionMetadata only as a tombstone.
var storedKinds = []string{
	"OffsetCommit", "GroupMetadata", "ConsumerGroupMetadata", "ConsumerGroupMemberMetadata", "ConsumerGroupTargetAssignmentMetadata",
	"ConsumerGroupTargetAssignmentMember", "ConsumerGroupCurrentMemberAssignment", "ConsumerGroupRegularExpression",
}

// stored has groups and transactions fill both topics, and checks every record in them.
func (x *interop) stored() error {
	begun := time.Now()
	ctx, cancel := context.WithTimeout(x.ctx, 3*time.Minute)
	defer cancel()
	if err := useCoordinators(ctx, x.cluster.addresses(brokerPort)[0]); err != nil {
		return err
	}
	counts := map[string]int{}
	for topic, decoder := range map[string]string{storedtest.Offsets: "--offsets-decoder", storedtest.Transactions: "--transaction-log-decoder"} {
		if err := x.checkStored(topic, decoder, counts); err != nil {
			return fmt.Errorf("%s: %w", topic, err)
		}
	}
	want := []string{"TransactionLog", "ConsumerGroupPartitionMetadata tombstone"}
	for _, kind := range storedKinds {
		want = append(want, kind, kind+" tombstone")
	}
	for _, kind := range want {
		if counts[kind] == 0 {
			return fmt.Errorf("no %s among the records: %v", kind, counts)
		}
	}
	delete(counts, storedtest.Unknown)
	total := 0
	for _, n := range counts {
		total += n
	}
	fmt.Printf("stored: %d records of %d kinds have the values of kafka-dump-log, and are written again byte for byte, %.0f s\n",
		total, len(counts), time.Since(begun).Seconds())
	return nil
}

// useCoordinators runs groups of both protocols and transactions, and then deletes the groups.
func useCoordinators(ctx context.Context, address string) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic(storedTopic))
	if err != nil {
		return err
	}
	defer c.Close()
	admin := kadm.NewClient(c)
	if err := createTopics(ctx, admin, 3, 1, storedTopic); err != nil {
		return err
	}
	for i := range 30 {
		if err := c.ProduceSync(ctx, kgo.KeyStringRecord(fmt.Sprint(i), "value")).FirstErr(); err != nil {
			return err
		}
	}
	member := func(group string, more ...kgo.Opt) []kgo.Opt {
		return append(more, kgo.SeedBrokers(address), kgo.ConsumerGroup(group), kgo.ConsumeTopics(storedTopic), kgo.DisableAutoCommit())
	}
	err = errors.Join(
		commitOnce(ctx, member("stored-classic")),
		commitOnce(ctx, member("stored-static", kgo.InstanceID("static-1"))),
		commitOnce(ctx, member("stored-new", kgo.ServerSideBalancer(), kgo.Rack("rack-1"))),
		commitOnce(ctx, member("stored-regex", kgo.ServerSideBalancer(), kgo.ConsumeRegex())),
		commitInTransactions(ctx, member("stored-transactions", kgo.TransactionalID("stored"), kgo.DefaultProduceTopic(storedTopic))),
	)
	if err != nil {
		return err
	}
	left, err := admin.LeaveGroup(ctx, kadm.LeaveGroup("stored-static").InstanceIDs("static-1")) // a static member doesn't leave by itself
	if err := errors.Join(err, left.Error()); err != nil {
		return err
	}
	deleted, err := admin.DeleteGroups(ctx, "stored-classic", "stored-static", "stored-new", "stored-regex", "stored-transactions")
	return errors.Join(err, deleted.Error())
}

// commitOnce joins a group, commits what one poll returns, and leaves.
func commitOnce(ctx context.Context, options []kgo.Opt) error {
	c, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.PollFetches(ctx).Err(); err != nil {
		return err
	}
	return c.CommitUncommittedOffsets(ctx)
}

// commitInTransactions commits offsets in a transaction, and aborts a second one.
func commitInTransactions(ctx context.Context, options []kgo.Opt) error {
	s, err := kgo.NewGroupTransactSession(options...)
	if err != nil {
		return err
	}
	defer s.Close()
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		if err := errors.Join(s.PollRecords(ctx, 5).Err(), s.Begin()); err != nil {
			return err
		}
		if err := s.ProduceSync(ctx, kgo.StringRecord("result")).FirstErr(); err != nil {
			return err
		}
		if _, err := s.End(ctx, end); err != nil {
			return err
		}
	}
	return nil
}

// checkStored checks all segments of a topic. It copies them first, since the broker still runs.
func (x *interop) checkStored(topic, decoder string, counts map[string]int) error {
	files, err := filepath.Glob(filepath.Join(x.cluster.home(0), "data", topic+"-*", "*.log"))
	if err != nil {
		return err
	}
	segments := make([][]byte, len(files))
	for i, file := range files {
		if segments[i], err = os.ReadFile(file); err != nil {
			return err
		}
		dir, err := os.MkdirTemp(x.dir, "segment-")
		if err != nil {
			return err
		}
		files[i] = filepath.Join(dir, filepath.Base(file))
		if err := os.WriteFile(files[i], segments[i], 0o644); err != nil {
			return err
		}
	}
	dump, err := x.output(java(x.ctx, x.here, x.classpath, "org.apache.kafka.tools.DumpLogSegments", decoder, "--files", strings.Join(files, ",")).Args...)
	if err != nil {
		return err
	}
	checker := storedtest.New(topic)
	for i, file := range files {
		_, text, _ := strings.Cut(string(dump), "Dumping "+file+"\n")
		text, _, _ = strings.Cut(text, "\nDumping ")
		dumped, err := parseDump(text)
		if err != nil {
			return err
		}
		if err := checker.CheckSegment(segments[i], dumped, counts); err != nil {
			return err
		}
	}
	return nil
}

var dumpedRecord = regexp.MustCompile(`(?m)^\| offset: (\d+) .*? key: (\{.*\}) payload: (\{.*\}|<DELETE>)$`)

// transactionStates has the names that kafka-dump-log prints for the status of a transaction.
var transactionStates = []string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence"}

// parseDump returns the records that kafka-dump-log printed for a segment, by offset.
func parseDump(text string) (map[int64]storedtest.Dumped, error) {
	all := map[int64]storedtest.Dumped{}
	for _, m := range dumpedRecord.FindAllStringSubmatch(text, -1) {
		offset, err := strconv.ParseInt(m[1], 10, 64)
		if err != nil {
			return nil, err
		}
		payload := strings.Replace(m[3], "<DELETE>", "{}", 1)
		for number, name := range transactionStates {
			payload = strings.Replace(payload, `"transactionStatus":"`+name+`"`, fmt.Sprint(`"transactionStatus":`, number), 1)
		}
		var key, value struct{ Data json.RawMessage }
		if err := errors.Join(json.Unmarshal([]byte(m[2]), &key), json.Unmarshal([]byte(payload), &value)); err != nil {
			return nil, fmt.Errorf("%s: %w", m[0], err)
		}
		all[offset] = storedtest.Dumped{Key: key.Data, Value: value.Data}
	}
	return all, nil
}
