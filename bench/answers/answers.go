// Package answers answers six APIs from a model of ordinary Go types. It does so in four ways:
// with the library's structs, with generated writers, and with plain and tuned kmsg.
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

// An API has Handlers that write the same bytes.
type API struct {
	Name                 string // of its row in the results
	Requests             []Request
	Structs, Writer      Handler
	PlainKmsg, TunedKmsg Handler
	Pooled, PooledKmsg   Handler // like Structs and TunedKmsg; nil for most APIs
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
	s, w := &structServer{model: m}, &writerServer{model: m}
	p, k := &plainServer{model: m}, &kmsgServer{model: m}
	pooled := &pooledServer{structServer: structServer{model: m}}
	return []API{
		quorumAPI("DescribeQuorum", requests(2, quorumRequest), m),
		quorumAPI("DescribeQuorum of three voters", requests(2, quorumRequest), newSmallModel(n)),
		{"Metadata", requests(12, metadataRequest), s.metadata, w.metadata, p.metadata, k.metadata, nil, nil},
		{"Produce", requests(12, m.produceRequest), s.produce, w.produce, p.produce, k.produce, nil, nil},
		{"Fetch", requests(12, m.fetchRequest), s.fetch, w.fetch, p.fetch, k.fetch, nil, nil},
		{"ListGroups", requests(5, listRequest), s.listGroups, w.listGroups, p.listGroups, k.listGroups, nil, nil},
		{"ListGroups v4", requests(4, listRequest), s.listGroups, w.listGroups, p.listGroups, k.listGroups, nil, nil},
		{"Heartbeat", requests(4, m.heartbeatRequest), s.heartbeat, w.heartbeat, p.heartbeat, k.heartbeat, pooled.heartbeat, withPool(k.heartbeat)},
	}
}

func quorumAPI(name string, requests []Request, m *model) API {
	s, w := &structServer{model: m}, &writerServer{model: m}
	p, k := &plainServer{model: m}, &kmsgServer{model: m}
	pooled := &pooledServer{structServer: structServer{model: m}}
	return API{name, requests, s.describeQuorum, w.describeQuorum, p.describeQuorum, k.describeQuorum, pooled.describeQuorum, withPool(k.describeQuorum)}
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

// reply returns the header of the response. It inlines, as the helpers for kmsg do.
func (r *Request) reply(key fastcodec.APIKey) *fastcodec.ResponseHeaderData {
	return &fastcodec.ResponseHeaderData{Key: key, Version: r.version}
}

func mustFrame(frame []byte, err error) []byte {
	must(err)
	return frame
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
