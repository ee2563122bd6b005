package main

// What a program's function costs in a whole relay.

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// A relayJob is what a relay does with each Produce request, or each Fetch response. The zero value does nothing.
type relayJob string

const (
	viewJob relayJob = "View" // adds each partition to viewed
	editJob relayJob = "Edit" // sets the timeout to editedTimeout, or the throttle time to editedThrottle
)

const editedTimeout, editedThrottle = 10000, 5

// widestFetch is the most partitions in a request of handlerLoads.
const widestFetch = 50

var handlerLoads = []load{
	{name: "a Produce of 300 B, five in flight", size: 300, depth: 5},
	{name: "a Produce of 16 KB, five in flight", size: 16e3, depth: 5},
	{name: "a Produce of 1 MB", size: 1e6, depth: 1},
	{name: "a Fetch response of 300 B", key: fastcodec.Fetch, size: 300, depth: 1, partitions: 1, perTopic: 1},
	{name: "a Fetch response of 16 KB in 50 partitions", key: fastcodec.Fetch, size: 16e3, depth: 1, partitions: widestFetch, perTopic: 19},
	largeFetch("a Fetch response of 1 MB"),
}

// handlerRows returns a row for each load and job in a Server, and for those of Produce in a Link.
func handlerRows() (rows []relayRow) {
	for _, l := range handlerLoads {
		l.byID = true
		for _, job := range []relayJob{viewJob, editJob} {
			name := fmt.Sprintf("%s of %s", job, l.name)
			rows = append(rows, relayRow{load: l.named("Server: " + name), job: job, server: true})
			if l.key == fastcodec.Produce {
				rows = append(rows, relayRow{load: l.named("Link: " + name), job: job, link: true})
			}
		}
	}
	return rows
}

// BenchmarkHandler is like BenchmarkRelay, for relays that read or change each Produce request or Fetch response.
func BenchmarkHandler(b *testing.B) {
	for _, row := range handlerRows() {
		timeRelays(b, row, kafkawire, "tuned kmsg")
	}
}

// viewed is the sum of partitionSum over all partitions that this process has read as a relay.
var viewed atomic.Uint64

func partitionSum(topicSize int, partition int32, records []byte) uint64 {
	return uint64(topicSize + int(partition) + len(records))
}

func sumProduce(req *produce.Request) (sum uint64) {
	for p := range req.Partitions() {
		sum += partitionSum(len(p.Topic()), p.Partition(), p.Records())
	}
	return sum
}

func sumFetched(resp *fetch.Response) (sum uint64) {
	for p := range resp.Partitions() {
		sum += partitionSum(len(p.Topic()), p.Partition(), p.Records())
	}
	return sum
}

func setTimeout(d *produce.RequestData) { d.TimeoutMs = editedTimeout }

func setThrottle(d *fetch.ResponseData) { d.ThrottleTimeMs = editedThrottle }

// handler returns the Handler that does the job for an API, or nil.
func (job relayJob) handler(key fastcodec.APIKey) *proxy.Handler {
	var h proxy.Handler
	switch {
	case job == "":
		return nil
	case key == fastcodec.Produce:
		h.HandleRequest(key, func(r *proxy.Request) {
			if job == editJob {
				r.Edit[produce.Request](setTimeout)
			} else if req, ok := r.View[produce.Request](); ok {
				viewed.Add(sumProduce(req))
			}
		})
	default:
		h.HandleResponse(key, func(r *proxy.Response) {
			if job == editJob {
				r.Edit[fetch.Response](setThrottle)
			} else if resp, ok := r.View[fetch.Response](); ok {
				viewed.Add(sumFetched(resp))
			}
		})
	}
	return &h
}

// onRequest does the job in a Link.
func (job relayJob) onRequest(r *viewedRequest) error {
	if job == editJob {
		r.Edit[produce.Request](setTimeout)
	} else if req, ok := r.View[produce.Request](); ok {
		viewed.Add(sumProduce(req))
	}
	return nil
}

// sum does viewJob with kmsg, for the body of a Produce request or a Fetch response.
func (n *namesByID) sum(h kmsgHeader, body []byte) (sum uint64) {
	m, pool := pooledKmsg(len(body))
	defer pool.Put(m)
	m.of(h)
	n.mu.RLock()
	defer n.mu.RUnlock()
	if h.key == kmsg.Produce {
		must(m.produce.UnsafeReadFrom(body))
		for i := range m.produce.Topics {
			name, partitions := n.names[m.produce.Topics[i].TopicID], m.produce.Topics[i].Partitions
			for j := range partitions {
				sum += partitionSum(len(name), partitions[j].Partition, partitions[j].Records)
			}
		}
		return sum
	}
	must(m.fetched.UnsafeReadFrom(body))
	for i := range m.fetched.Topics {
		name, partitions := n.names[m.fetched.Topics[i].TopicID], m.fetched.Topics[i].Partitions
		for j := range partitions {
			sum += partitionSum(len(name), partitions[j].Partition, partitions[j].RecordBatches)
		}
	}
	return sum
}

// sum returns what viewJob adds to viewed for the first bursts of c.
func (c conversation) sum(bursts int) (sum uint64) {
	ids := namesByID{names: map[[16]byte]string{}}
	for _, t := range topicsByID() {
		ids.names[[16]byte(fastcodec.AppendUUID(nil, t.TopicID))] = string(t.Topic)
	}
	for _, b := range c.bursts[:bursts] {
		for requests := slices.Concat(b.writes...); len(requests) > 0; {
			end := fastcodec.SizePrefix + binary.BigEndian.Uint32(requests)
			h, body, err := readKmsgHeader(requests[fastcodec.SizePrefix:end])
			must(err)
			if h.key == kmsg.Fetch {
				body = c.responses[h.id][responseBodyStart:]
			}
			sum += ids.sum(h, body)
			requests = requests[end:]
		}
	}
	return sum
}

func TestOnlyRelaysThatDoTheJobPassTheCheck(t *testing.T) {
	for _, row := range handlerRows() {
		atClient, atBroker := row.conversations()
		codecs := []string{kafkawire}
		if row.server { // the others are the same beside a Link
			codecs = append(codecs, "tuned kmsg", "io.Copy")
		}
		for _, codec := range codecs {
			t.Run(row.name+"/"+codec, func(t *testing.T) {
				p, broker := startRelayAlone(t, codec, row)
				if err, passes := checkRelay(p, broker, false, atClient, atBroker), codec != "io.Copy"; (err == nil) != passes {
					t.Errorf("got %v, want to pass: %t", err, passes)
				}
			})
		}
	}
}
