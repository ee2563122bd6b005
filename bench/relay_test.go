package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
)

// A relayRow is a load, and what the relays do with it.
type relayRow struct {
	load
	prefix   string
	job      relayJob
	noSplice bool
	bothTLS  bool // the broker has TLS too, and kafkawire is a proxy.Server

	server    bool // kafkawire is a proxy.Server
	link      bool // kafkawire is a relay.Link
	unwrapped bool // kafkawire doesn't call proxy.BeneathTLS
}

var relayRows = []relayRow{
	{load: load{name: "300 B, one in flight", size: 300, depth: 1}},
	{load: load{name: "Link: 300 B, one in flight", size: 300, depth: 1}, link: true},
	{load: load{name: "300 B, five in flight", size: 300, depth: 5}},
	{load: load{name: "5 KB, sixteen queued", size: 5e3, depth: 16, queued: true}},
	{load: load{name: "Link: 5 KB, sixteen queued", size: 5e3, depth: 16, queued: true}, link: true},
	{load: load{name: "16 KB, five in flight", size: 16e3, depth: 5}},
	{load: largeFetch("Fetch of 1 MB")},
	{load: largeFetch("Link: Fetch of 1 MB"), link: true},
	{load: largeFetch("Fetch of 1 MB, kmsg without splice"), noSplice: true},
	{load: wideMetadata},
	{load: wideMetadata.named("Link: " + wideMetadata.name), link: true},
	{load: load{name: "TLS: 300 B, five in flight", size: 300, depth: 5, tls: true}},
	{load: load{name: "Link, TLS: 300 B, five in flight", size: 300, depth: 5, tls: true}, link: true},
	{load: load{name: "TLS: 16 KB, five in flight", size: 16e3, depth: 5, tls: true}},
	{load: load{name: "Server, TLS: 300 B, five in flight", size: 300, depth: 5, tls: true}, bothTLS: true},
	{load: load{name: "Server, TLS: 16 KB, five in flight", size: 16e3, depth: 5, tls: true}, bothTLS: true},
	{load: smallRecords, bothTLS: true},
	{load: load{name: "TLS without BeneathTLS: 300 B, five in flight", size: 300, depth: 5, tls: true}, unwrapped: true},
	{load: load{name: "prefix: 16 KB, five in flight", size: 16e3, depth: 5}, prefix: tenantPrefix},
	{load: largeFetch("prefix: Fetch of 1 MB"), prefix: tenantPrefix},
	{load: wideFetch.named("prefix: " + wideFetch.name), prefix: tenantPrefix},
}

var wideMetadata = load{name: "Metadata of 10,000 partitions", key: fastcodec.Metadata, depth: 1, partitions: 10000, perTopic: 39}

// smallRecords is like librdkafka, which sends a Produce request as many small TLS records.
var smallRecords = load{name: "Server, TLS: 5 KB in 50 TLS records", size: 5e3, depth: 1, queued: true, tls: true, pieces: 50}

const tenantPrefix = "team-a."

func largeFetch(name string) load {
	return load{name: name, key: fastcodec.Fetch, size: 1e6, depth: 1, partitions: 10, perTopic: 5}
}

func (l load) named(name string) load {
	l.name = name
	return l
}

// BenchmarkRelay measures the CPU time and the allocations of whole relays on loopback. This
// process is their client and their broker.
func BenchmarkRelay(b *testing.B) {
	for _, row := range relayRows {
		timeRelays(b, row, kafkawire, "tuned kmsg", "io.Copy")
	}
}

// timeRelays measures one row with the relay of each codec.
func timeRelays(b *testing.B, row relayRow, codecs ...string) {
	b.Run("input="+row.name, func(b *testing.B) {
		atClient, atBroker := row.conversations()
		for _, codec := range codecs {
			b.Run("codec="+codec, func(b *testing.B) {
				atBroker := atBroker
				if codec == "io.Copy" {
					atBroker = atClient
				}
				p := startRelay(b, codec, row, atClient, atBroker)
				timeProcess(b, newClient(p, busyConnections, row.tls, atClient.bursts), 8)
			})
		}
	})
}

// A conversation has the requests of a load and their responses, as on one side of a relay.
type conversation struct {
	bursts    []burst
	responses map[int32][]byte // by correlation id
}

// conversations builds both sides of a relay, each with its own names and addresses.
func (row relayRow) conversations() (atClient, atBroker conversation) {
	client, broker := row.load, row.load
	broker.topicPrefix = row.prefix
	if row.job == editJob {
		client.throttle, broker.timeout = editedThrottle, editedTimeout
	}
	return client.conversation(relayHost, relayPort), broker.conversation("kafka.internal.example", 9092)
}

// conversation returns the load with its responses. Broker n has the address host:port+n.
func (l load) conversation(host string, port int32) conversation {
	c := conversation{l.bursts(), map[int32][]byte{}}
	log := newLog()
	for _, b := range c.bursts {
		requests := slices.Concat(b.writes...)
		for _, id := range b.ids {
			end := fastcodec.SizePrefix + binary.BigEndian.Uint32(requests)
			var err error
			if l.key == fastcodec.Metadata {
				c.responses[id], err = l.metadataResponse(id, host, port)
			} else {
				c.responses[id], err = answerWithNewStructs(nil, requests[fastcodec.SizePrefix:end], log)
			}
			must(err)
			if l.key == fastcodec.Fetch { // its body begins with the throttle time
				binary.BigEndian.PutUint32(c.responses[id][responseBodyStart:], uint32(l.throttle))
			}
			requests = requests[end:]
		}
	}
	return c
}

func (l load) metadataResponse(id int32, host string, port int32) ([]byte, error) {
	nodes := []int32{0, 1, 2, 3, 4, 5}
	d := metadata.NewResponseData()
	for _, n := range nodes {
		d.Brokers = append(d.Brokers, metadata.ResponseBrokerData{NodeID: n, Host: []byte(host), Port: port + n})
	}
	r := rand.New(rand.NewPCG(1, uint64(id)))
	l.eachPartition(r, func(topic []byte, topicID fastcodec.UUID, partition int32) {
		p, replicas := d.AddPartition(topic, topicID, partition), nodes[r.IntN(4):][:3]
		p.LeaderID, p.LeaderEpoch, p.ReplicaNodes, p.IsrNodes = replicas[0], r.Int32N(100), replicas, replicas
	})
	h := fastcodec.ResponseHeaderData{Key: fastcodec.Metadata, Version: exchangeVersion, CorrelationID: id}
	return fastcodec.AppendResponse(nil, &h, &d)
}

// responsesTo returns the responses to a burst.
func (c conversation) responsesTo(b burst) (frames []byte) {
	for _, id := range b.ids {
		frames = append(frames, c.responses[id]...)
	}
	return frames
}

// startRelay starts a relay before a broker that answers as in atBroker, once checkRelay has passed.
func startRelay(t testing.TB, codec string, row relayRow, atClient, atBroker conversation) *process {
	p, broker := startRelayAlone(t, codec, row)
	if err := checkRelay(p, broker, row.tls, atClient, atBroker); err != nil {
		t.Fatal(err)
	}
	go broker.replay(atBroker.responses)
	return p
}

// startRelayAlone starts a relay, and returns the broker that it dials.
func startRelayAlone(t testing.TB, codec string, row relayRow) (*process, *relayBroker) {
	broker := startRelayBroker(t, row.bothTLS)
	s := setup{Codec: codec, Upstream: broker.address.String(), Prefix: row.prefix, Job: row.job, Key: row.key, NoSplice: row.noSplice,
		BothTLS: row.bothTLS, Server: row.server || row.bothTLS, Link: row.link, Unwrapped: row.unwrapped}
	p := startProcess(t, s)
	if row.byID {
		introduceTopics(p)
	}
	return p, broker
}

// checkRelay returns an error unless the broker and the client get the bytes of their conversations,
// and a relay with viewJob has read all their partitions.
func checkRelay(p *process, broker *relayBroker, secure bool, atClient, atBroker conversation) error {
	const bursts = 8
	l := &newClient(p, 1, secure, nil).links[0]
	must(l.conn.SetDeadline(time.Now().Add(time.Minute)))
	brokerErr := make(chan error, 1)
	go func() {
		conn := <-broker.clients
		p.conns = append(p.conns, conn)
		must(conn.SetDeadline(time.Now().Add(time.Minute)))
		var wrong error
		for _, b := range atBroker.bursts[:bursts] {
			wrong = errors.Join(wrong, expect(conn, b.ids, "the broker", slices.Concat(b.writes...)))
			_, err := conn.Write(atBroker.responsesTo(b))
			must(err)
		}
		brokerErr <- wrong
	}()
	var wrong error
	for _, b := range atClient.bursts[:bursts] {
		l.write(b)
		wrong = errors.Join(wrong, expect(l.in, b.ids, "the client", atClient.responsesTo(b)))
	}
	if p.Job == viewJob {
		if got, want := p.ask(reportNow).Viewed, atClient.sum(bursts); got != want {
			wrong = errors.Join(wrong, fmt.Errorf("the relay has read partitions with the sum %d, want %d", got, want))
		}
	}
	return errors.Join(wrong, <-brokerErr)
}

// expect reads a frame for each id, and returns an error unless the frames are want.
func expect(in io.Reader, ids []int32, who string, want []byte) error {
	var got bytes.Buffer
	for range ids {
		var size uint32
		must(binary.Read(io.TeeReader(in, &got), binary.BigEndian, &size))
		_, err := io.CopyN(&got, in, int64(size))
		must(err)
	}
	if !bytes.Equal(got.Bytes(), want) {
		return fmt.Errorf("%s gets other bytes for the correlation ids %d", who, ids)
	}
	return nil
}

func TestRelayThatEditsNothingFailsTheCheck(t *testing.T) {
	for _, row := range relayRows {
		if row.prefix == "" && row.key != fastcodec.Metadata {
			continue
		}
		t.Run(row.name, func(t *testing.T) {
			atClient, atBroker := row.conversations()
			p, broker := startRelayAlone(t, "io.Copy", row)
			if checkRelay(p, broker, row.tls, atClient, atBroker) == nil {
				t.Error("no error")
			}
		})
	}
}

func TestClientSendsARequestAsManySmallRecords(t *testing.T) {
	const recordHeader = 5 // a type, a version and a length
	p := startProcess(t, setup{Codec: kafkawire})
	c := newClient(p, 1, true, smallRecords.bursts())
	c.send()
	c.wait()
	records := 0
	for sent := c.links[0].below.kept; len(sent) > 0; records++ {
		sent = sent[recordHeader+binary.BigEndian.Uint16(sent[3:]):]
	}
	if c.requests != 1 || records != 50 {
		t.Errorf("%d requests in %d records, want 1 in 50", c.requests, records)
	}
}
