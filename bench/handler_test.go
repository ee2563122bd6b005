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
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// A relayJob is what a relay does with each Produce request. The zero value does nothing.
type relayJob string

const (
	viewJob relayJob = "View" // adds each partition to viewed
	editJob relayJob = "Edit" // sets the timeout to editedTimeout
)

const editedTimeout = 10000

var handlerLoads = []load{
	{name: "300 B, five in flight", size: 300, depth: 5},
	{name: "16 KB, five in flight", size: 16e3, depth: 5},
	{name: "1 MB, one in flight", size: 1e6, depth: 1},
}

// BenchmarkHandler is like BenchmarkRelay, for relays that read or change each Produce request.
func BenchmarkHandler(b *testing.B) {
	for _, l := range handlerLoads {
		for _, job := range []relayJob{viewJob, editJob} {
			name := fmt.Sprintf("%s of %s", job, l.name)
			timeRelays(b, relayRow{load: l.named("Handler: " + name), job: job}, kafkawire, "tuned kmsg")
			timeRelays(b, relayRow{load: l.named("Link: " + name), job: job, link: true}, kafkawire, "tuned kmsg")
		}
	}
}

// viewed is the sum of partitionSum over all partitions that this process has read as a relay.
var viewed atomic.Uint64

func partitionSum(topicSize int, partition int32, records []byte) uint64 {
	return uint64(topicSize + int(partition) + len(records))
}

func sumView(req *produce.Request) (sum uint64) {
	for p := range req.Partitions() {
		sum += partitionSum(len(p.Topic()), p.Partition(), p.Records())
	}
	return sum
}

func sumKmsg(req *kmsg.ProduceRequest) (sum uint64) {
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			sum += partitionSum(len(t.Topic), t.Partitions[j].Partition, t.Partitions[j].Records)
		}
	}
	return sum
}

func setTimeout(d *produce.RequestData) { d.TimeoutMs = editedTimeout }

// handler returns the Handler that does the job, or nil.
func (job relayJob) handler() *proxy.Handler {
	var h proxy.Handler
	switch job {
	case viewJob:
		h.HandleRequest(fastcodec.Produce, func(r *proxy.Request) {
			if req, ok := r.View[produce.Request](); ok {
				viewed.Add(sumView(req))
			}
		})
	case editJob:
		h.HandleRequest(fastcodec.Produce, func(r *proxy.Request) { r.Edit[produce.Request](setTimeout) })
	default:
		return nil
	}
	return &h
}

// onRequest does the job in a Link.
func (job relayJob) onRequest(r *viewedRequest) error {
	if job == editJob {
		r.Edit[produce.Request](setTimeout)
	} else if req, ok := r.View[produce.Request](); ok {
		viewed.Add(sumView(req))
	}
	return nil
}

// viewByKmsg does viewJob for the body of a Produce request.
func viewByKmsg(h kmsgHeader, body []byte) {
	req, taken := parseByKmsg(h, body, true)
	viewed.Add(sumKmsg(req.(*kmsg.ProduceRequest)))
	taken.put()
}

// sumBursts returns what viewJob adds to viewed for the bursts.
func sumBursts(bursts []burst) (sum uint64) {
	for _, b := range bursts {
		for requests := slices.Concat(b.writes...); len(requests) > 0; {
			end := fastcodec.SizePrefix + binary.BigEndian.Uint32(requests)
			h, body, err := readKmsgHeader(requests[fastcodec.SizePrefix:end])
			must(err)
			req, _ := parseByKmsg(h, body, false)
			sum += sumKmsg(req.(*kmsg.ProduceRequest))
			requests = requests[end:]
		}
	}
	return sum
}

func TestOnlyRelaysThatDoTheJobPassTheCheck(t *testing.T) {
	for _, l := range handlerLoads {
		for _, job := range []relayJob{viewJob, editJob} {
			atClient, atBroker := relayRow{load: l, job: job}.conversations()
			for name, x := range map[string]struct {
				codec        string
				link, passes bool
			}{
				"Handler":    {codec: kafkawire, passes: true},
				"Link":       {codec: kafkawire, link: true, passes: true},
				"tuned kmsg": {codec: "tuned kmsg", passes: true},
				"io.Copy":    {codec: "io.Copy"},
			} {
				t.Run(fmt.Sprintf("%s of %s/%s", job, l.name, name), func(t *testing.T) {
					p, broker := startRelayAlone(t, x.codec, relayRow{load: l, job: job, link: x.link})
					if err := checkRelay(p, broker, false, atClient, atBroker); (err == nil) != x.passes {
						t.Errorf("got %v, want to pass: %t", err, x.passes)
					}
				})
			}
		}
	}
}
