// Package answers answers six APIs from a model of ordinary Go types. It does so in three ways:
// with the library's structs, with generated writers, and with kmsg.
//
// All requests are valid, and name only what the model has. Any error causes a panic.
package answers

import (
	"math/rand/v2"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// A Request is the body of a request, with what a server knows from its header and connection.
type Request struct {
	body    []byte
	version int16
	client  int // chooses one of the model's quorums, or of its lists of groups
}

// A Handler parses a request, and appends the frame of its response to dst.
type Handler func(dst []byte, r *Request) []byte

// An API has three Handlers that write the same bytes.
type API struct {
	Key                   fastcodec.APIKey
	Requests              []Request
	Structs, Writer, Kmsg Handler
}

// APIs returns each API with n requests, which are the same for each call.
func APIs(n int) []API {
	r := rand.New(rand.NewPCG(1, 2))
	m := newModel(r, n)
	requests := func(version int16, build func(*rand.Rand) fastcodec.Appender) []Request {
		all := make([]Request, n)
		for i := range all {
			body, err := build(r).AppendTo(nil, version)
			must(err)
			all[i] = Request{body, version, i}
		}
		pack(all)
		return all
	}
	s, w, k := &structServer{model: m}, &writerServer{model: m}, &kmsgServer{model: m}
	return []API{
		{fastcodec.DescribeQuorum, requests(2, quorumRequest), s.describeQuorum, w.describeQuorum, k.describeQuorum},
		{fastcodec.Metadata, requests(12, metadataRequest), s.metadata, w.metadata, k.metadata},
		{fastcodec.Produce, requests(12, m.produceRequest), s.produce, w.produce, k.produce},
		{fastcodec.Fetch, requests(12, m.fetchRequest), s.fetch, w.fetch, k.fetch},
		{fastcodec.ListGroups, requests(5, listRequest), s.listGroups, w.listGroups, k.listGroups},
		{fastcodec.Heartbeat, requests(4, m.heartbeatRequest), s.heartbeat, w.heartbeat, k.heartbeat},
	}
}

// pack moves the bodies side by side, as if they had come from a socket.
func pack(requests []Request) {
	var all []byte
	for _, r := range requests {
		all = append(all, r.body...)
	}
	for i, r := range requests {
		requests[i].body = slices.Clip(all[:len(r.body)])
		all = all[len(r.body):]
	}
}

func appendFrame(dst []byte, key fastcodec.APIKey, version int16, body fastcodec.Appender) []byte {
	dst, err := fastcodec.AppendResponse(dst, &fastcodec.ResponseHeaderData{Key: key, Version: version}, body)
	must(err)
	return dst
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
