// Edits and refusals, at brokers that lose records as Kafka does.

package modeltest

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// A partitionLog is a broker with one partition. It has forgotten all producers, so it accepts any
// sequence number at first.
type partitionLog struct {
	mu     sync.Mutex
	values []string
	next   int32 // the sequence number that it expects, once it has values
	limit  int   // max.message.bytes; 0 means maxMessageBytes
}

// maxMessageBytes is the default of the brokers' message.max.bytes.
const maxMessageBytes = 1048588

func (l *partitionLog) respond(key fastcodec.APIKey, version int16, body []byte) fastcodec.Appender {
	req, resp := must(parse(key, false, body, version)).(*produce.Request), produce.NewResponseData()
	for p := range req.Partitions() {
		resp.AddPartition(p.Topic(), p.TopicID(), p.Partition()).ErrorCode = l.store(must(records.ParseBatch(p.Records())))
	}
	if req.Acks() == 0 {
		return nil
	}
	return &resp
}

func (l *partitionLog) store(b records.Batch) fastcodec.ErrorCode {
	l.mu.Lock()
	defer l.mu.Unlock()
	if b.Size() > cmp.Or(l.limit, maxMessageBytes) {
		return fastcodec.CodeMessageTooLarge
	}
	if b.ProducerID() >= 0 && len(l.values) > 0 && b.BaseSequence() != l.next {
		return fastcodec.CodeOutOfOrderSequenceNumber
	}
	l.next = b.BaseSequence() + b.Count()
	var r records.Reader
	defer r.Release()
	for r.OpenBatch(b); r.Next(); {
		l.values = append(l.values, string(r.Record().Value()))
	}
	return 0
}

func (l *partitionLog) check(t *testing.T, want []string) {
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Equal(l.values, want) {
		t.Errorf("the broker has %d records, and first %.8q; want %d, and first %.8q", len(l.values), l.values[:min(len(l.values), 5)], len(want), want[:5])
	}
}

func produceOf(acks int16, batch []byte) *produce.RequestData {
	req := produce.RequestData{Acks: acks}
	req.AddPartition([]byte("t0"), idOf("t0"), 0).Records = batch
	return &req
}

// editing returns options that edit all produced or fetched records, "in Edits" or "in a Handler".
func editing(where string, fetched bool, edit func(records.Record, *records.Edit)) (o proxy.Options) {
	choose := func(rewrite.Topic) func(records.Record, *records.Edit) { return edit }
	switch inEdits := strings.HasSuffix(where, "in Edits"); {
	case inEdits && fetched:
		o.Edits.Records.Response = choose
	case inEdits:
		o.Edits.Records.Request = choose
	case fetched:
		o = onResponses(func(r *proxy.Response) { r.EditRecords(choose) }, fastcodec.Fetch, fastcodec.ShareFetch)
	default:
		o = onRequests(func(r *proxy.Request) { r.EditRecords(choose) }, fastcodec.Produce)
	}
	return o
}

func TestEnlargedBatchesWithAcksZeroArriveWholeAndInOrder(t *testing.T) {
	eachSeed(t, []string{"in Edits", "in a Handler"}, func(t *testing.T, d dice, where string) {
		header := make([]byte, pick(d, 1, 300, 2000))
		o := editing(where, false, func(_ records.Record, e *records.Edit) { e.AddHeader([]byte("h"), header) })
		log := partitionLog{limit: pick(d, maxMessageBytes, 256<<10, 128<<10)}
		c, version := dial(t, newSidecar(o), log.respond), pick(d, versions[fastcodec.Produce]...)
		var sent []string
		for _, size := range []int{d.IntN(20_000), log.limit - d.IntN(50_000), d.IntN(20_000)} {
			valueSize := pick(d, 1000, 9000)
			values := make([]string, max(size/(valueSize+20), 2))
			for i := range values {
				values[i] = fmt.Sprintf("%-*d", valueSize, len(sent)+i)
			}
			sent = append(sent, values...)
			c.send(version, produceOf(0, batchOf(records.NewBatchHeader(), values...)))
		}
		log.check(t, sent)
	})
}

// refusingProduce returns options that refuse a Produce request in some way, whenever refuses says so.
func refusingProduce(way string, refuses func() bool) proxy.Options {
	const code = fastcodec.CodeNotEnoughReplicas
	if strings.HasPrefix(way, "a record") {
		return editing(way, false, func(_ records.Record, e *records.Edit) {
			if refuses() {
				e.Refuse(code)
			}
		})
	}
	return onRequests(func(r *proxy.Request) {
		switch {
		case !refuses():
		case way == "Refuse":
			r.Refuse(code, "later")
		case way == "RefusePartition":
			r.RefusePartition("t0", 0, code)
		case way == "RefuseNames":
			r.RefuseNames(func(layout.Name) fastcodec.ErrorCode { return code })
		default:
			r.Answer(encodeResponse(fastcodec.Produce, message{elements: []element{{address: address{"t0", idOf("t0"), 0}, code: code}}}))
		}
	}, fastcodec.Produce)
}

// The producer has up to five batches in flight, and repeats those that fail in their order.
func TestIdempotentBatchesKeepTheirOrderAfterRefusals(t *testing.T) {
	ways := []string{"Refuse", "RefusePartition", "RefuseNames", "Answer", "a record in Edits", "a record in a Handler"}
	eachSeed(t, ways, func(t *testing.T, d dice, way string) {
		calls, salt := 0, d.Uint64()
		o := refusingProduce(way, func() bool {
			calls++
			return calls == 1 || newDice(salt+uint64(calls)).oneIn(4)
		})
		var log partitionLog
		c, version := dial(t, newSidecar(o), log.respond), pick(d, versions[fastcodec.Produce]...)
		var unsent []int32
		var want []string
		for i, first := int32(0), pick(d, 0, 1, d.Int32N(1<<30)); i < 12; i++ {
			unsent, want = append(unsent, first+i), append(want, fmt.Sprint(first+i))
		}
		for round := 0; len(unsent) > 0 && round < 200; round++ {
			inFlight := slices.Clone(unsent[:min(len(unsent), 2+d.IntN(4))])
			for _, sequence := range inFlight {
				h := records.NewBatchHeader()
				h.ProducerID, h.ProducerEpoch, h.BaseSequence = 7, 0, sequence
				c.send(version, produceOf(-1, batchOf(h, fmt.Sprint(sequence))))
			}
			for _, sequence := range inFlight {
				if must(decodeResponse(fastcodec.Produce, version, <-c.responses)).elements[0].code == 0 {
					unsent = slices.DeleteFunc(unsent, func(s int32) bool { return s == sequence })
				}
			}
		}
		log.check(t, want)
	})
}

// A shareGroup has one batch, which nobody acknowledges. Each delivery locks it for a while.
type shareGroup struct {
	mu         sync.Mutex
	deliveries int16
	unlocks    time.Time
}

// Kafka's defaults. It gives a batch up when the lock of its last delivery expires.
const (
	deliveryLimit = 5
	lockDuration  = 30 * time.Second
)

func (g *shareGroup) respond(key fastcodec.APIKey, version int16, body []byte) fastcodec.Appender {
	g.mu.Lock()
	defer g.mu.Unlock()
	resp := sharefetch.NewResponseData()
	for named := range must(parse(key, false, body, version)).(*sharefetch.Request).Partitions() {
		if p := resp.AddPartition(named.TopicID(), 0); g.deliveries < deliveryLimit && !time.Now().Before(g.unlocks) {
			g.deliveries++
			g.unlocks = time.Now().Add(lockDuration)
			p.Records = batchOf(records.NewBatchHeader(), "refused", "its neighbor")
			p.AcquiredRecords = []sharefetch.ResponseAcquiredRecordData{{LastOffset: 1, DeliveryCount: g.deliveries}}
		}
	}
	return &resp
}

// A record function refuses one record, for good or during an outage. The consumer keeps asking.
func TestShareGroupLosesNoRecordToARefusal(t *testing.T) {
	eachSeed(t, []string{"in Edits", "in a Handler"}, func(t *testing.T, d dice, where string) {
		const forGood = 24 * time.Hour
		code := pick(d, fastcodec.CodePolicyViolation, fastcodec.CodeKafkaStorageError)
		start, outage := time.Now(), forGood
		if code.Retriable() {
			outage = pick(d, 25*time.Second, time.Minute, 5*time.Minute, forGood)
		}
		o := editing(where, true, func(r records.Record, e *records.Edit) {
			if string(r.Value()) == "refused" && time.Since(start) < outage {
				e.Refuse(code)
			}
		})
		var group shareGroup
		p := newSidecar(o)
		c, delivered, told := dial(t, p, group.respond), false, false
		for !delivered && time.Since(start) < 40*time.Minute {
			if d.oneIn(20) {
				c.conn.Close()
				c = dial(t, p, group.respond)
			}
			frame := c.ask(shareVersion, encodeRequest(fastcodec.ShareFetch, message{elements: []element{{address: address{id: idOf("t0")}}}}))
			delivered = bytes.Contains(frame, []byte("its neighbor"))
			told = told || slices.ContainsFunc(must(decodeResponse(fastcodec.ShareFetch, shareVersion, frame)).elements, func(e element) bool { return e.code == code })
			time.Sleep(time.Duration(1+d.IntN(20)) * time.Second)
		}
		group.mu.Lock()
		defer group.mu.Unlock()
		if !told || delivered != (outage != forGood) || !delivered && group.deliveries == deliveryLimit {
			t.Errorf("%v for %v: the consumer got the code: %t, the records: %t, after %d deliveries", code, outage, told, delivered, group.deliveries)
		}
	})
}
