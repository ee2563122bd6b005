package basics

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetcommit"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// commitEach is the repeated request of docs/allocations.md.
func commitEach(ctx context.Context, coordinator *client.Conn, group, topic []byte, partition int32, offsets <-chan int64) error {
	req := offsetcommit.NewRequestData()
	req.GroupID = group
	req.AddPartition(topic, fastcodec.UUID{}, partition)
	var resp offsetcommit.Response
	for offset := range offsets {
		req.Topics[0].Partitions[0].CommittedOffset = offset
		if err := coordinator.Do(ctx, &req, &resp); err != nil {
			return err
		}
		for p := range resp.Partitions() {
			if err := p.ErrorCode().Err(); err != nil {
				return err
			}
		}
	}
	return nil
}

// dialCoordinator connects to a broker that answers each commit with the code that store returns.
func dialCoordinator(t *testing.T, store func(*offsetcommit.Request) fastcodec.ErrorCode) *client.Conn {
	var req offsetcommit.Request
	resp := offsetcommit.NewResponseData()
	result := resp.AddPartition([]byte(longName), fastcodec.UUID{}, 3)
	broker := brokertest.Broker{Answer: func(r brokertest.Request) fastcodec.Appender {
		check(req.Parse(r.Body, r.Version()))
		result.ErrorCode = store(&req)
		return &resp
	}}
	c := must(client.Dial(t.Context(), brokertest.Listen(t, broker.Serve), client.Options{}))
	t.Cleanup(func() { c.Close() })
	return c
}

func TestRepeatedRequestSendsEachOffsetUntilOneIsRefused(t *testing.T) {
	offsets := make(chan int64, 4)
	for _, offset := range []int64{5, 0, 9, 12} {
		offsets <- offset
	}
	close(offsets)
	commits := make(chan string, len(offsets))
	c := dialCoordinator(t, func(req *offsetcommit.Request) fastcodec.ErrorCode {
		for p := range req.Partitions() {
			commits <- fmt.Sprintf("%s: %s/%d at %d", req.GroupID(), p.Topic(), p.Partition(), p.CommittedOffset())
			if p.CommittedOffset() == 9 {
				return fastcodec.CodeNotCoordinator
			}
		}
		return 0
	})
	err := commitEach(t.Context(), c, []byte("billing"), []byte("orders"), 3, offsets)
	if !errors.Is(err, fastcodec.CodeNotCoordinator.Err()) {
		t.Errorf("got %v, want NOT_COORDINATOR", err)
	}
	var got []string
	for len(commits) > 0 {
		got = append(got, <-commits)
	}
	want := []string{"billing: orders/3 at 5", "billing: orders/3 at 0", "billing: orders/3 at 9"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRepeatedRequestAllocatesNothing(t *testing.T) {
	c := dialCoordinator(t, func(*offsetcommit.Request) fastcodec.ErrorCode { return 0 })
	offsets := make(chan int64)
	done := make(chan error, 1)
	go func() {
		done <- commitEach(context.Background(), c, []byte(longName), []byte(longName), 3, offsets)
	}()
	noAllocations(t, func() {
		select {
		case offsets <- 7:
		case err := <-done:
			t.Fatalf("commitEach ended early: %v", err)
		}
	})
	close(offsets)
	check(<-done)
}
