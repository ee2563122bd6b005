package main

// The requests that servers and relays get.

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/kafkawire/kafkawire/bench/varied"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// A load is a kind of traffic.
type load struct {
	name   string
	key    fastcodec.APIKey // Produce, Fetch or Metadata
	size   int              // about the bytes of a Produce request, or of the records in a Fetch response
	depth  int              // requests in flight on each connection
	queued bool             // these requests reach the socket in one write, so they wait together
	tls    bool
	pieces int // if set, each request is written in this many parts, each a TLS record of its own

	partitions  int // in Fetch and Metadata
	perTopic    int // a topic has from one to this many of them
	topicPrefix string
	timeout     int32 // of a Produce request in ms, unless it is 0
	throttle    int32 // of a Fetch response in ms
	byID        bool  // the requests have viewVersion, and so give topics by id
}

// firstTopics is how many numbers the first topic of a request can have. Its other topics have the following ones.
const firstTopics = 1000

// A burst has the requests that a connection sends before it waits for their responses.
type burst struct {
	writes [][]byte
	corked bool // the writes become TLS records, which reach the socket together
	ids    []int32
}

// bursts returns different requests for about 2 MB of traffic, in 8 to 1,024 bursts.
func (l load) bursts() []burst {
	const partitionSize = 70 // in a request and its response
	r, version := rand.New(rand.NewPCG(1, 2)), int16(exchangeVersion)
	if l.byID {
		version = viewVersion
	}
	all := make([]burst, min(max(2e6/((l.size+partitionSize*l.partitions)*l.depth), 8), 1024))
	for i := range all {
		b := &all[i]
		for range l.depth {
			h := fastcodec.RequestHeaderData{Key: l.key, Version: version, CorrelationID: r.Int32(), ClientID: []byte("checkout")}
			frame, err := fastcodec.AppendRequest(nil, &h, l.request(r))
			must(err)
			pieces := max(l.pieces, 1)
			for n := range pieces {
				b.writes = append(b.writes, frame[n*len(frame)/pieces:(n+1)*len(frame)/pieces])
			}
			b.ids = append(b.ids, h.CorrelationID)
		}
		b.corked = l.queued && l.tls
		if l.queued && !l.tls {
			b.writes = [][]byte{slices.Concat(b.writes...)}
		}
	}
	return all
}

func (l load) request(r *rand.Rand) fastcodec.Appender {
	if l.key == fastcodec.Metadata {
		all := metadata.NewRequestData()
		return &all
	}
	size := l.size*3/4 + r.IntN(l.size/2)
	if l.key == fastcodec.Fetch {
		return l.fetchRequest(r, size)
	}
	return l.produceRequest(r, size)
}

func (l load) topic(number int) (name []byte, id fastcodec.UUID) {
	if l.byID {
		id = fastcodec.UUID{Hi: uint64(number), Lo: rand.NewPCG(1, uint64(number)).Uint64()}
	}
	return fmt.Append(nil, l.topicPrefix+"orders.region-", number), id
}

// eachPartition calls f for each of the load's partitions, which it spreads over topics at random.
func (l load) eachPartition(r *rand.Rand, f func(topic []byte, id fastcodec.UUID, partition int32)) {
	for number, left := r.IntN(firstTopics), l.partitions; left > 0; number++ {
		topic, id := l.topic(number)
		n := min(1+r.IntN(l.perTopic), left)
		for p := range int32(n) {
			f(topic, id, p)
		}
		left -= n
	}
}

// produceRequest returns a request of about size bytes, with batches for one or two partitions.
func (l load) produceRequest(r *rand.Rand, size int) fastcodec.Appender {
	const requestOverhead, batchOverhead, recordOverhead = 50, 70, 10
	d := produce.RequestData{Acks: -1, TimeoutMs: cmp.Or(l.timeout, 30000)}
	topic, id := l.topic(r.IntN(firstTopics))
	value := bytes.Repeat([]byte{byte(r.Uint32())}, 500)
	partitions := r.Perm(logPartitions)[:1+r.IntN(2)]
	for _, p := range partitions {
		var batch varied.Batch
		for left := (size-requestOverhead)/len(partitions) - batchOverhead; left > recordOverhead; left -= len(value) + recordOverhead {
			batch = append(batch, records.RecordData{OffsetDelta: int32(len(batch)), Value: value[:min(left-recordOverhead, len(value))]})
		}
		data, err := batch.Encode(records.None)
		must(err)
		d.AddPartition(topic, id, int32(p)).Records = data
	}
	return &d
}

// fetchRequest returns a request for size bytes. They come from at most 50 partitions, and the others are empty.
func (l load) fetchRequest(r *rand.Rand, size int) fastcodec.Appender {
	sizes := make([]int32, l.partitions)
	filled := min(l.partitions, 50)
	for _, i := range r.Perm(l.partitions)[:filled] {
		sizes[i] = int32(size / filled)
	}
	d := fetch.NewRequestData()
	d.MaxBytes = int32(size) // the proxy may lower a higher limit, and the relays must send the same bytes
	l.eachPartition(r, func(topic []byte, id fastcodec.UUID, partition int32) {
		p := d.AddPartition(topic, id, partition)
		p.PartitionMaxBytes, sizes = sizes[0], sizes[1:]
		p.FetchOffset = r.Int64N(fetchedPart - int64(p.PartitionMaxBytes))
	})
	return &d
}
