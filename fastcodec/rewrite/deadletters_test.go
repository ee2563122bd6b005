package rewrite

import (
	"bytes"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// fetchedCopies returns a Fetch response for one topic. It has a batch per source, with a dead letter as Kafka 4.4 writes it.
func fetchedCopies(t *testing.T, topic string, value []byte, sources ...string) []byte {
	t.Helper()
	var b records.Builder
	defer b.Release()
	for i, source := range sources {
		h := records.NewBatchHeader()
		h.BaseOffset = int64(i)
		b.Begin(h)
		b.Append(1, nil, value, records.Header{Key: []byte("__dlq.errors.topic"), Value: []byte(source)})
		if _, err := b.Finish(); err != nil {
			t.Fatal(err)
		}
	}
	resp := fetch.NewResponseData()
	resp.AddPartition([]byte(topic), fastcodec.UUID{}, 0).Records = b.Bytes()
	frame, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.Fetch, Version: 12}, &resp)
	if err != nil {
		t.Fatal(err)
	}
	return frame
}

func masking(topics ...string) Records {
	stars := []byte("****")
	mask := func(_ records.Record, e *records.Edit) { e.ReplaceValue(stars) }
	return Records{Response: func(t Topic) func(records.Record, *records.Edit) {
		if slices.Contains(topics, t.Name) {
			return mask
		}
		return nil
	}}
}

func TestDeadLettersDoNotGetPastAMask(t *testing.T) {
	const refused = fastcodec.CodeTopicAuthorizationFailed
	salary := []byte("salary")
	inResponses := func(name, shown string, action Action) Names {
		return Names{Response: func(old, _ []byte) ([]byte, Action) {
			if string(old) == name {
				return []byte(shown), action
			}
			return nil, Keep
		}}
	}
	for name, c := range map[string]struct {
		names     Names
		topic     string
		value     []byte
		sources   []string
		code      fastcodec.ErrorCode
		originals int
	}{
		"a copy":                      {Names{}, "dlq.jobs", salary, []string{"payroll"}, refused, 0},
		"after others":                {Names{}, "dlq.jobs", salary, []string{"news", "news", "payroll", "news"}, 0, 2},
		"a copy of a copy":            {Names{}, "dlq.jobs", salary, []string{"dlq.first"}, refused, 0},
		"a tenant's":                  {Prefix("shop."), "shop.dlq.jobs", salary, []string{"shop.payroll"}, refused, 0},
		"a tenant's copy of a copy":   {Prefix("shop."), "shop.dlq.jobs", salary, []string{"shop.dlq.first"}, refused, 0},
		"in a renamed topic":          {inResponses("dlq.jobs", "failed", Replace), "dlq.jobs", salary, []string{"payroll"}, refused, 0},
		"from a hidden topic":         {inResponses("payroll", "", Hide), "dlq.jobs", salary, []string{"payroll"}, refused, 0},
		"from a topic without a mask": {Prefix("shop."), "shop.dlq.jobs", salary, []string{"shop.news", "", "other.payroll"}, 0, 3},
		"only the headers":            {Names{}, "dlq.jobs", nil, []string{"payroll"}, 0, 0},
		"with its own function":       {Names{}, "dlq.masked", salary, []string{"payroll"}, 0, 0},
		"in another topic":            {Names{}, "jobs", salary, []string{"payroll"}, 0, 1},
	} {
		r := compiled(t, Edits{Topics: c.names, Records: masking("payroll", "dlq.masked")}, true)
		out, _, err := r.Response(nil, fetchedCopies(t, c.topic, c.value, c.sources...), &Context{Key: fastcodec.Fetch, Version: 12})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if len(out) == 0 {
			out = fetchedCopies(t, c.topic, c.value, c.sources...)
		}
		var resp fetch.Response
		if err := resp.Parse(out[bodyOf(t, out, fastcodec.Fetch, 12, true):], 12); err != nil {
			t.Fatal(err)
		}
		if code, n := resp.Topics().At(0).Partitions().At(0).ErrorCode(), bytes.Count(out, salary); code != c.code || n != c.originals {
			t.Errorf("%s: got %v and %d originals, want %v and %d", name, code, n, c.code, c.originals)
		}
	}
}

func TestCheckingDeadLettersAllocatesNothing(t *testing.T) {
	if raceEnabled || life.Debug {
		t.Skip("the race detector drops from pools at random")
	}
	r := compiledByName(t, Edits{Topics: Prefix("shop."), Records: masking("payroll")})
	frame := fetchedCopies(t, "shop.dlq.jobs", []byte("v"), "shop.news", "shop.orders")
	var out []byte
	var err error
	n := testenv.Allocations(10, func() { out, _, err = r.Response(out[:0], frame, &Context{Key: fastcodec.Fetch, Version: 12}) })
	if n != 0 || err != nil {
		t.Errorf("%d allocations, %v", n, err)
	}
}
