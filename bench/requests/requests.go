// Package requests builds the requests of four APIs from a model of ordinary Go types. It does so with
// the library's structs, reused or local, with generated writers, by repeating a request, and with plain
// and tuned kmsg.
//
// Any error causes a panic.
package requests

import (
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// A Builder appends the frame of a client's next request to dst, which must be empty for kmsg's formatter.
// Those with an Encoder return its buffer instead.
type Builder func(dst []byte, c *Client) []byte

// An API has Builders that all write the same bytes.
type API struct {
	Key       fastcodec.APIKey
	Clients   []Client
	PlainKmsg Builder
	Ways      []Way
}

// A Way is one use of kafkawire, and the fastest use of kmsg that corresponds to it.
type Way struct {
	Name                 string
	Kafkawire, TunedKmsg Builder
}

// All these versions are flexible. Produce and Fetch identify their topics by id.
const quorumVersion, produceVersion, fetchVersion, heartbeatVersion = 2, 13, 17, 4

// APIs returns each API with n clients, which are the same for each call.
func APIs(n int) []API {
	r := rand.New(rand.NewPCG(1, 2))
	clients := func(fill func(*Client, *rand.Rand)) []Client {
		all := make([]Client, n)
		for i := range all {
			all[i] = Client{index: i, id: []byte(text(r, 4, 30)), correlationID: r.Int32()}
			all[i].formatter = kmsg.NewRequestFormatter(kmsg.FormatterClientID(string(all[i].id)))
			fill(&all[i], r)
		}
		return all
	}
	quorum := clients((*Client).setQuorums)
	produce := clients((*Client).setBatch)
	fetch := clients((*Client).setPositions)
	heartbeat := clients((*Client).setGroup)
	s, w, k := new(structBuilder), new(writerBuilder), newKmsgBuilder()
	ours := &repeater{each(quorum, newQuorum), each(produce, newProduce), each(heartbeat, newHeartbeat)}
	theirs := &kmsgRepeater{each(quorum, newKmsgQuorum), each(produce, newKmsgProduce), each(heartbeat, newKmsgHeartbeat)}
	e := &encoderBuilder{structs: s}
	const structs, local, encoder, repeated = "structs", "local struct", "encoder", "repeated"
	const writer, byInterface = "generated writer", "writer by AppendRequest"
	return []API{
		{fastcodec.DescribeQuorum, quorum, plainQuorum, []Way{
			{structs, s.describeQuorum, k.describeQuorum},
			{local, s.localDescribeQuorum, k.describeQuorum},
			{encoder, e.describeQuorum, k.describeQuorum},
			{writer, w.describeQuorum, k.describeQuorum},
			{byInterface, w.describeQuorumByInterface, k.describeQuorum},
			{repeated, ours.describeQuorum, theirs.describeQuorum},
		}},
		{fastcodec.Produce, produce, plainProduce, []Way{
			{structs, s.produce, k.produce},
			{local, s.localProduce, k.produce},
			{encoder, e.produce, k.produce},
			{writer, w.produce, k.produce},
			{byInterface, w.produceByInterface, k.produce},
			{repeated, ours.produce, theirs.produce},
		}},
		{fastcodec.Fetch, fetch, plainFetch, []Way{
			{structs, s.fetch, k.fetch},
			{writer, w.fetch, k.fetch},
			{byInterface, w.fetchByInterface, k.fetch},
		}},
		{fastcodec.Heartbeat, heartbeat, plainHeartbeat, []Way{
			{structs, s.heartbeat, k.heartbeat},
			{local, s.localHeartbeat, k.heartbeat},
			{encoder, e.heartbeat, k.heartbeat},
			{writer, w.heartbeat, k.heartbeat},
			{byInterface, w.heartbeatByInterface, k.heartbeat},
			{repeated, ours.heartbeat, theirs.heartbeat},
		}},
	}
}

// header returns the header of the client's next request. It inlines, as the helpers for kmsg do.
func (c *Client) header(key fastcodec.APIKey, version int16) *fastcodec.RequestHeaderData {
	return &fastcodec.RequestHeaderData{Key: key, Version: version, CorrelationID: c.correlationID, ClientID: c.id}
}

func must(frame []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return frame
}
