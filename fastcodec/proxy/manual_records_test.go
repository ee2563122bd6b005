// The record functions of docs/edits.md, and the forms that docs/allocations.md advises for Handlers.

package proxy_test

import (
	"bytes"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/incrementalalterconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func maskPayroll(t rewrite.Topic) func(records.Record, *records.Edit) {
	if t.Name != "payroll" && !strings.HasPrefix(t.Name, "dlq.") { // dead letters can be copies of any record
		return nil
	}
	return func(r records.Record, e *records.Edit) {
		if len(r.Value()) > 0 { // tombstones stay null, and empty values empty
			e.ReplaceValue([]byte("****"))
		}
	}
}

func TestMaskPayroll(t *testing.T) {
	batch := func(values ...[]byte) []byte {
		var b records.Builder
		b.Begin(records.NewBatchHeader())
		for _, value := range values {
			b.Append(1, nil, value)
		}
		batch, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		return batch
	}
	plain := batch([]byte{}, []byte("4111"), nil)
	want := map[string][]byte{"payroll": batch([]byte{}, []byte("****"), nil), "news": plain}
	want["dlq.jobs"] = want["payroll"]
	req, stored := fetch.NewRequestData(), fetch.NewResponseData()
	for topic := range want {
		req.AddPartition([]byte(topic), fastcodec.UUID{}, 0)
		stored.AddPartition([]byte(topic), fastcodec.UUID{}, 0).Records = plain
	}
	var h proxy.Handler
	h.HandleResponse(fastcodec.Fetch, func(r *proxy.Response) { r.EditRecords(maskPayroll) })
	frame := loggedIn(t, &h, "", &stored)(frameOf(t, &req, fetchVersion))
	defer frame.Release()
	var resp fetch.Response
	parseFrame(t, frame, &resp, fastcodec.Fetch, fetchVersion)
	got := map[string][]byte{}
	for p := range resp.Partitions() {
		got[string(p.Topic())] = p.Records()
	}
	if !maps.EqualFunc(got, want, bytes.Equal) {
		t.Errorf("got  %x\nwant %x", got, want)
	}
}

func TestOwnRecordsLetsNoClientChooseADeadLetterTopic(t *testing.T) {
	config := incrementalalterconfigs.RequestConfigData{Name: []byte("errors.deadletterqueue.topic.name"), Value: []byte("dlq.mine")}
	req := incrementalalterconfigs.RequestData{Resources: []incrementalalterconfigs.RequestResourceData{
		{ResourceType: fastcodec.ConfigResourceGroup, ResourceName: []byte("g"), Configs: []incrementalalterconfigs.RequestConfigData{config}},
	}}
	frame := loggedIn(t, ownRecords(), "alice", new(incrementalalterconfigs.ResponseData))(frameOf(t, &req, 1))
	defer frame.Release()
	var resp incrementalalterconfigs.Response
	parseFrame(t, frame, &resp, fastcodec.IncrementalAlterConfigs, 1)
	if resp.Responses().Len() != 1 || resp.Responses().At(0).ErrorCode() != fastcodec.CodeGroupAuthorizationFailed {
		t.Errorf("got %s", layout.Show(&resp))
	}
}

func TestOwnRecords(t *testing.T) {
	for user, inbox := range map[string][]string{"alice": {"a", "", ""}, "bob": {"", "b", ""}, "carol": {"", "", ""}, "": {"", "", ""}} {
		next := fetcher(t, ownRecords(), user)
		if got, want := fetchedValues(t, next()), append(inbox, "a", "b", "keyless"); !slices.Equal(got, want) {
			t.Errorf("user %q gets %q, want %q", user, got, want)
		}
		if n := testenv.Allocations(100, func() { next().Release() }); n > 0 && !life.Poisons {
			t.Errorf("user %q: %d allocations in 100 responses", user, n)
		}
	}
}

func TestOwnRecordsClearsThoseOfOthersForShareConsumers(t *testing.T) {
	id := fastcodec.UUID{Lo: 7}
	topics, req, stored := metadata.NewResponseData(), sharefetch.NewRequestData(), sharefetch.NewResponseData()
	topics.AddPartition([]byte("inbox"), id, 0)
	req.AddPartition(id, 0)
	stored.AddPartition(id, 0).Records = inboxBatch(t)
	exchange := loggedIn(t, ownRecords(), "alice", &topics, &stored)
	exchange(frameOf(t, new(metadata.RequestData), 12)).Release() // from which a client has the id
	frame := exchange(frameOf(t, &req, 1))
	defer frame.Release()
	var resp sharefetch.Response
	parseFrame(t, frame, &resp, fastcodec.ShareFetch, 1)
	field := resp.Topics().At(0).Partitions().At(0).Records()
	if got, want := valuesIn(t, field), []string{"a", "", ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if strings.Contains(string(field), "bob") {
		t.Errorf("bob's key or header remains: %q", field)
	}
}

// A prefixer is like a filter. Its record function takes a buffer from another pool.
type prefixer struct {
	prefix string
	choose rewrite.RecordsFunc
}

var valueBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

var prefixers = sync.Pool{New: func() any {
	p := new(prefixer)
	edit := func(r records.Record, e *records.Edit) {
		buf := valueBuffers.Get().(*bytes.Buffer)
		defer valueBuffers.Put(buf)
		buf.Reset()
		buf.WriteString(p.prefix)
		buf.Write(r.Value())
		e.ReplaceValue(buf.Bytes())
		clear(buf.Bytes()) // what the pool's next user could do before the record is written
	}
	p.choose = func(rewrite.Topic) func(records.Record, *records.Edit) { return edit }
	return p
}}

func TestPooledBufferAndPointerInValue(t *testing.T) {
	type account struct{ name string }
	accounts := map[string]*account{}
	for i := range 8 {
		name := strings.Repeat(fmt.Sprint(i), 40)
		accounts[name] = &account{name}
	}
	var h proxy.Handler
	h.HandleRequest(fastcodec.Fetch, func(r *proxy.Request) { r.Value = accounts[r.Session().Principal().Name] })
	h.HandleResponse(fastcodec.Fetch, func(r *proxy.Response) {
		p := prefixers.Get().(*prefixer)
		defer prefixers.Put(p)
		p.prefix = r.Value.(*account).name
		r.EditRecords(p.choose)
	})
	next := fetcher(t, &h, strings.Repeat("0", 40))
	if n := testenv.Allocations(100, func() { next().Release() }); n > 0 && !life.Poisons {
		t.Errorf("%d allocations in 100 responses", n)
	}
	for user := range accounts {
		t.Run(user[:1], func(t *testing.T) {
			t.Parallel()
			next := fetcher(t, &h, user)
			want := slices.Repeat([]string{user + "a", user + "b", user + "keyless"}, 2)
			for range 200 {
				if got := fetchedValues(t, next()); !slices.Equal(got, want) {
					t.Fatalf("got %q, want %q", got, want)
				}
			}
		})
	}
}

func inboxBatch(t *testing.T) []byte {
	var b records.Builder
	b.Begin(records.NewBatchHeader())
	b.Append(1, []byte("alice"), []byte("a"))
	b.Append(1, []byte("bob"), []byte("b"), records.Header{Key: []byte("to bob")})
	b.Append(1, nil, []byte("keyless"))
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

const fetchVersion = 12

// fetcher returns a function that fetches the topics inbox and news through h. Each has an inboxBatch.
func fetcher(t *testing.T, h *proxy.Handler, user string) func() fastcodec.Frame {
	req, resp := fetch.NewRequestData(), fetch.NewResponseData()
	for _, topic := range []string{"inbox", "news"} {
		req.AddPartition([]byte(topic), fastcodec.UUID{}, 0)
		resp.AddPartition([]byte(topic), fastcodec.UUID{}, 0).Records = inboxBatch(t)
	}
	exchange := loggedIn(t, h, user, &resp)
	request := frameOf(t, &req, fetchVersion)
	return func() fastcodec.Frame { return exchange(request) }
}

// loggedIn is like exchangeThrough, for a broker with fixed responses. It logs the user in, unless the name is empty.
func loggedIn(t *testing.T, h *proxy.Handler, user string, responses ...fastcodec.Appender) func([]byte) fastcodec.Frame {
	answers := map[fastcodec.APIKey]fastcodec.Appender{
		fastcodec.SaslHandshake:    new(saslhandshake.ResponseData),
		fastcodec.SaslAuthenticate: new(saslauthenticate.ResponseData),
	}
	for _, resp := range responses {
		answers[resp.APIKey()] = resp
	}
	exchange := exchangeThrough(t, h, func(conn net.Conn) {
		brokertest.Serve(conn, func(h brokertest.Request) (fastcodec.Appender, error) { return answers[h.Key()], nil })
	})
	if user != "" {
		exchange(frameOf(t, &saslhandshake.RequestData{Mechanism: []byte("PLAIN")}, 1)).Release()
		exchange(frameOf(t, &saslauthenticate.RequestData{AuthBytes: []byte("\x00" + user + "\x00secret")}, 1)).Release()
	}
	return exchange
}

// fetchedValues returns the values that a consumer gets from a response, and releases it.
func fetchedValues(t *testing.T, frame fastcodec.Frame) (values []string) {
	defer frame.Release()
	var resp fetch.Response
	parseFrame(t, frame, &resp, fastcodec.Fetch, fetchVersion)
	for p := range resp.Partitions() {
		values = append(values, valuesIn(t, p.Records())...)
	}
	return values
}

func valuesIn(t *testing.T, field []byte) (values []string) {
	var r records.Reader
	defer r.Release()
	for r.Open(field); r.Next(); {
		if !r.Record().Batch().Control() {
			values = append(values, string(r.Record().Value()))
		}
	}
	if err := r.Err(); err != nil {
		t.Fatal(err)
	}
	return values
}
