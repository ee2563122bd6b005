// Package requests builds the requests of four APIs from a model of ordinary Go types. It does so
// in three ways: with the library's structs, with generated writers, and with kmsg.
//
// Any error causes a panic.
package requests

import (
	"math/rand/v2"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// A Builder appends the frame of a client's next request to dst.
type Builder func(dst []byte, c *Client) []byte

// An API has three Builders that write the same bytes.
type API struct {
	Key                   fastcodec.APIKey
	Clients               []Client
	Structs, Writer, Kmsg Builder
}

// All these versions are flexible. Produce and Fetch identify their topics by id.
const quorumVersion, produceVersion, fetchVersion, heartbeatVersion = 2, 13, 17, 4

// APIs returns each API with n clients, which are the same for each call.
func APIs(n int) []API {
	r := rand.New(rand.NewPCG(1, 2))
	clients := func(fill func(*Client, *rand.Rand)) []Client {
		all := make([]Client, n)
		for i := range all {
			all[i] = Client{id: []byte(text(r, 4, 30)), correlationID: r.Int32()}
			fill(&all[i], r)
		}
		return all
	}
	s, w, k := new(structBuilder), new(writerBuilder), newKmsgBuilder()
	return []API{
		{fastcodec.DescribeQuorum, clients((*Client).setQuorums), s.describeQuorum, w.describeQuorum, k.describeQuorum},
		{fastcodec.Produce, clients((*Client).setBatch), s.produce, w.produce, k.produce},
		{fastcodec.Fetch, clients((*Client).setPositions), s.fetch, w.fetch, k.fetch},
		{fastcodec.Heartbeat, clients((*Client).setGroup), s.heartbeat, w.heartbeat, k.heartbeat},
	}
}

func appendFrame(dst []byte, c *Client, key fastcodec.APIKey, version int16, body fastcodec.Appender) []byte {
	h := fastcodec.RequestHeaderData{Key: key, Version: version, CorrelationID: c.correlationID, ClientID: c.id}
	dst, err := fastcodec.AppendRequest(dst, &h, body)
	if err != nil {
		panic(err)
	}
	return dst
}
