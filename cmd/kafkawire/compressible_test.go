// The commands with sound batches that compress far better than the library's budget allows.

package main

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// zstdBatch returns a batch of n equal records.
func zstdBatch(t *testing.T, n int, value []byte, headers ...records.Header) []byte {
	t.Helper()
	var b records.Builder
	defer b.Release()
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(records.Zstd)
	b.Begin(h)
	for range n {
		b.Append(0, nil, value, headers...)
	}
	batch, err := b.Finish()
	succeeds(t, err)
	return bytes.Clone(batch)
}

func TestCommandsReadBatchesThatCompressWell(t *testing.T) {
	testenv.NeedMemory(t)
	value := make([]byte, 1<<20)
	field := append(bytes.Repeat(zstdBatch(t, 1, value), 70), zstdBatch(t, 70, value)...)
	const count = 140
	broker := brokertest.Broker{Answer: func(brokertest.Request) fastcodec.Appender {
		resp := fetch.NewResponseData()
		resp.AddPartition([]byte("logs"), fastcodec.UUID{}, 0).Records = field
		return &resp
	}}
	for _, c := range []struct{ stdin, args, each string }{
		{produced(t, "logs", field), "explain -", "OffsetDelta varint"},
		{"", `ask Fetch {"topics":[{"topic":"logs","partitions":[{"partition":0}]}]} -version 12 -bootstrap ` + brokertest.Listen(t, broker.Serve), "OffsetDelta varint"},
		{string(field), "records -", "\n  record "},
	} {
		out := succeed(t, c.stdin, strings.Fields(c.args)...)
		if n := strings.Count(out, c.each); n != count {
			t.Errorf("%s: %d records, want %d", c.args, n, count)
		}
	}
	succeed(t, produced(t, "logs", zstdBatch(t, 70, value)), "records", "-strict", "-count", "-")
}

// countingWriter counts bytes.
type countingWriter int

func (w *countingWriter) Write(p []byte) (int, error) {
	*w += countingWriter(len(p))
	return len(p), nil
}

func TestRecordsPrintsALargeBatchAsJSON(t *testing.T) {
	testenv.Load(t)
	var size countingWriter
	var stderr strings.Builder
	batch := zstdBatch(t, 70, make([]byte, 1<<20))
	if code := run([]string{"records", "-json", "-"}, bytes.NewReader(batch), &size, &stderr); code != 0 || size < 140<<20 {
		t.Errorf("exit %d, %d bytes, %s", code, size, &stderr)
	}
}

func TestBatchAboveTheLimitIsNotBroken(t *testing.T) {
	frame := produced(t, "logs", zstdBatch(t, 1000, nil)) // about 8,000 bytes
	for limit, want := range map[int]int{1000: 1, 10_000: 0} {
		code, out, stderr := kafkawire(frame, "records", "-strict", "-limit", fmt.Sprint(limit), "-")
		if code != want || !strings.HasSuffix(out, "broken 0\n") || strings.Count(stderr, "a higher -limit") != want {
			t.Errorf("-limit %d: exit %d, %s%s", limit, code, stderr, out[len(out)-80:])
		}
	}
}

// Without a budget, the strings that a tree copies need a limit of their own.
func TestLongHeaderKeysCannotFillMemory(t *testing.T) {
	testenv.Load(t)
	batch := zstdBatch(t, 1, nil, records.Header{Key: bytes.Repeat([]byte("k"), 10<<20)})
	var size countingWriter
	frame := produced(t, "logs", bytes.Repeat(batch, 100))
	if code := run([]string{"explain", "-"}, strings.NewReader(frame), &size, io.Discard); code != 0 || size < 50<<20 || size > 70<<20 {
		t.Errorf("exit %d, %d bytes", code, size)
	}
}
