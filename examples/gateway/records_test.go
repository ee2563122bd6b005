package main

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

const (
	byName   = 12 // the last version of Produce and Fetch with names
	keyDelay = 3 * time.Second
)

func slowKey(string) ([]byte, error) {
	time.Sleep(keyDelay)
	return make([]byte, 32), nil
}

func batchOf(t *testing.T, values ...[]byte) []byte {
	var b records.Builder
	defer b.Release()
	b.Begin(records.NewBatchHeader())
	for _, value := range values {
		b.Append(0, nil, value)
	}
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Clone(batch)
}

// do sends a request on a new connection of alice's, and returns what the broker got.
func (r *rig) do(t *testing.T, req, answer fastcodec.Appender, resp fastcodec.Message) []byte {
	t.Helper()
	r.prepare(encode(t, answer, byName))
	if err := resp.Parse(exchange(t, r.connect(t, aliceToken), req.APIKey(), byName, encode(t, req, byName)), byName); err != nil {
		t.Fatal(err)
	}
	return r.prepare(nil)
}

func (r *rig) produce(t *testing.T, topic string, batch []byte) (stored []byte, throttleMs int32) {
	t.Helper()
	req := produce.RequestData{Acks: 1}
	req.AddPartition([]byte(topic), fastcodec.UUID{}, 0).Records = batch
	var forwarded produce.Request
	var resp produce.Response
	if err := forwarded.Parse(r.do(t, &req, &produce.ResponseData{}, &resp), byName); err != nil {
		t.Fatal(err)
	}
	return forwarded.Topics().At(0).Partitions().At(0).Records(), resp.ThrottleTimeMs()
}

func (r *rig) fetch(t *testing.T, topic string, stored []byte) (values [][]byte, code fastcodec.ErrorCode) {
	t.Helper()
	req, answer := fetch.NewRequestData(), fetch.NewResponseData()
	req.AddPartition([]byte(topic), fastcodec.UUID{}, 0)
	answer.AddPartition([]byte(topic), fastcodec.UUID{}, 0).Records = stored
	var resp fetch.Response
	r.do(t, &req, &answer, &resp)
	var reader records.Reader
	defer reader.Release()
	for reader.Open(resp.Topics().At(0).Partitions().At(0).Records()); reader.Next(); {
		values = append(values, bytes.Clone(reader.Record().Value()))
	}
	return values, resp.Topics().At(0).Partitions().At(0).ErrorCode()
}

func TestValuesAreEncryptedAndABadRecordStopsTheConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		values := [][]byte{{}, []byte("confidential"), nil}
		stored, _ := newRig(t, math.MaxInt32, slowKey).produce(t, "alice.secret", batchOf(t, values...))
		if bytes.Contains(stored, values[1]) {
			t.Errorf("the broker got %q", stored)
		}
		restarted := newRig(t, math.MaxInt32, slowKey)
		forged := batchOf(t, []byte("forged"))
		if got, code := restarted.fetch(t, "alice.secret", slices.Concat(stored, forged, stored)); !reflect.DeepEqual(got, values) || code != 0 {
			t.Errorf("before the bad record: fetched %q, %v", got, code)
		}
		if got, code := restarted.fetch(t, "alice.secret", slices.Concat(forged, stored)); got != nil || code != undecryptable {
			t.Errorf("at the bad record: fetched %q, %v", got, code)
		}
	})
}

func TestTopicHasNoLeaderUntilItsKeyArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, answer := newRig(t, math.MaxInt32, slowKey), metadata.NewResponseData()
		answer.AddPartition([]byte("alice.plain"), fastcodec.UUID{}, 0).LeaderID = 7
		answer.AddPartition([]byte("alice.secret"), fastcodec.UUID{}, 0).LeaderID = 7
		for _, want := range [][]int32{{7, -1}, {7, 7}} {
			begun := time.Now()
			var resp metadata.Response
			r.do(t, &metadata.RequestData{}, &answer, &resp)
			var leaders []int32
			for p := range resp.Partitions() {
				leaders = append(leaders, p.LeaderID())
			}
			r.produce(t, "alice.plain", batchOf(t, nil))
			if !reflect.DeepEqual(leaders, want) || time.Since(begun) > 0 {
				t.Errorf("leaders %v after %v, want %v at once", leaders, time.Since(begun), want)
			}
			time.Sleep(2 * keyDelay)
		}
	})
}

func TestQuotaHoldsAcrossConnectionsThatIgnoreThrottling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rate = 100_000
		r, batch, begun := newRig(t, rate, nil), batchOf(t, make([]byte, rate)), time.Now()
		var throttleMs int32
		for range 5 {
			r.fetch(t, "alice.plain", batch)
			_, throttleMs = r.produce(t, "alice.plain", batch)
		}
		if took := time.Since(begun).Round(time.Second); took != 9*time.Second-burst || throttleMs < 900 || throttleMs > 1100 {
			t.Errorf("ten seconds' worth took %v, and the last throttle time is %d ms", took, throttleMs)
		}
	})
}

func TestInventedTopicsGetFewKeysAndKeepNoRealOneOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var fetched atomic.Int64
		r := newRig(t, math.MaxInt32, func(string) ([]byte, error) {
			fetched.Add(1)
			return make([]byte, 32), nil
		})
		req, batch := produce.RequestData{Acks: 1}, batchOf(t, []byte("confidential"))
		req.AddPartition([]byte("alice."+strings.Repeat("x", 249)+".secret"), fastcodec.UUID{}, 0).Records = batch
		for i := range manyKeys + 5 {
			req.AddPartition(fmt.Appendf(nil, "alice.%d.secret", i), fastcodec.UUID{}, 0).Records = batch
		}
		var resp produce.Response
		forwarded := r.do(t, &req, &produce.ResponseData{}, &resp)
		if fetched.Load() != manyKeys || resp.Topics().Len() != 6 || bytes.Contains(forwarded, []byte("confidential")) || !bytes.Equal(resp.Topics().At(0).Topic(), req.Topics[0].Topic) {
			t.Errorf("%d keys were fetched, and %d topics refused", fetched.Load(), resp.Topics().Len())
		}
		answer := metadata.NewResponseData()
		answer.AddPartition([]byte("alice.secret"), fastcodec.UUID{}, 0)
		r.do(t, &metadata.RequestData{}, &answer, new(metadata.Response))
		if stored, _ := r.produce(t, "alice.secret", batch); len(stored) <= len(batch) {
			t.Errorf("the broker got %q", stored)
		}
	})
}
