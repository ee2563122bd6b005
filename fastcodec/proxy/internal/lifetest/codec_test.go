package lifetest

import (
	"bytes"
	"context"
	"net"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletegroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/arena"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

func TestMistakesWithTheCodecAreLoud(t *testing.T) {
	needDebug(t)
	for _, m := range codecMistakes {
		if got := outcome(m.run); got != m.want {
			t.Errorf("%s: got %s, want %s", m.name, got, m.want)
		}
	}
}

// Each of these keeps something of alice's, and reads it too late.
var codecMistakes = []struct {
	name, want string
	run        func() any
}{
	{"view after Release", released, func() any {
		var v metadata.Response
		parse(&v, "alice", 1).Release()
		frameOf("bobby", 2)
		return v.ClusterID()
	}},
	{"header after Release", released, func() any {
		f := frameOf("alice", 1)
		h, _, _ := fastcodec.ParseResponse(f.Payload(), fastcodec.Metadata, 12)
		f.Release()
		frameOf("bobby", 2)
		return h.CorrelationID()
	}},
	{"string after Release", poison, func() any {
		var v metadata.Response
		f := parse(&v, "alice", 1)
		name := v.ClusterID()
		f.Release()
		frameOf("bobby", 2)
		return name
	}},
	{"array of numbers after Release", poison, func() any {
		var v metadata.Response
		f := parse(&v, "alice", 1)
		replicas := v.Topics().At(0).Partitions().At(0).ReplicaNodes()
		f.Release()
		frameOf("bobby", 2)
		return replicas.At(0)
	}},
	{"element after Release and the next Parse", staleElement, func() any {
		var v metadata.Response
		f := parse(&v, "alice", 1)
		broker := v.Brokers().At(0)
		f.Release()
		parse(&v, "bobby", 2)
		return broker.Host()
	}},
	{"array after Release and the next Parse", staleElement, func() any {
		var v metadata.Response
		f := parse(&v, "alice", 1)
		brokers := v.Brokers()
		f.Release()
		parse(&v, "bobby", 2)
		return brokers.At(0).Host()
	}},
	{"iterator after the next Parse", staleElement, func() any {
		var v metadata.Response
		parse(&v, "alice", 1)
		topics := v.Topics().All()
		parse(&v, "bobby", 2)
		for t := range topics {
			return t.Topic()
		}
		return nil
	}},
	{"array of strings after the next Parse", staleElement, func() any {
		var v deletegroups.Request
		v.Parse(must((&deletegroups.RequestData{GroupsNames: [][]byte{[]byte("alice")}}).AppendTo(nil, 2)), 2)
		groups := v.GroupsNames()
		v.Parse(must((&deletegroups.RequestData{GroupsNames: [][]byte{[]byte("bobby")}}).AppendTo(nil, 2)), 2)
		return groups.At(0)
	}},
	{"element after the view's Reset", staleElement, func() any {
		var v metadata.Response
		parse(&v, "alice", 1)
		broker := v.Brokers().At(0)
		v.Reset()
		return broker.Host()
	}},
	{"copy of a view after the next Parse", staleElement, func() any {
		var v metadata.Response
		parse(&v, "alice", 1)
		old := *(*metadata.Response)(&v) // the conversion hides this copy from vet
		parse(&v, "bob", 2)
		return old.Brokers().At(0).Host()
	}},
	{"element after the next Do", staleElement, func() any {
		var v metadata.Response
		do := dial()
		do(&v)
		broker := v.Brokers().At(0)
		do(&v)
		return broker.Host()
	}},
	{"element after zeroing the response, and Do", released, func() any {
		var v metadata.Response
		do := dial()
		do(&v)
		broker := v.Brokers().At(0)
		v = metadata.Response{}
		do(&v)
		return broker.Host()
	}},
	{"copy of the response after Do", released, func() any {
		var v metadata.Response
		do := dial()
		do(&v)
		old := *(*metadata.Response)(&v) // the conversion hides this copy from vet
		do(&v)
		do(&v)
		return old.ClusterID()
	}},
	{"BorrowTo struct written after Do", released, func() any {
		var v metadata.Response
		var d metadata.ResponseData
		do := dial()
		do(&v)
		v.BorrowTo(&d)
		do(&v)
		do(&v)
		return bytes.Contains(must(d.AppendTo(nil, 12)), []byte("alice"))
	}},
	{"Encoder.Bytes after Release", poison, func() any {
		var a, b fastcodec.Encoder
		a.Frame([]byte("alice"))
		out := a.Bytes()
		a.Release()
		b.Frame([]byte("bobby"))
		return out[4:]
	}},
	{"view of Encoder.Bytes after Reset", poison, func() any {
		var e fastcodec.Encoder
		var v metadata.Response
		e.Response(header(1), answer("alice", 1))
		v.Parse(e.Bytes()[9:], 12)
		e.Reset()
		e.Response(header(2), answer("bobby", 2))
		return v.ControllerID()
	}},
	{"assigned string written after Release", poison, func() any {
		var v metadata.Response
		f := parse(&v, "alice", 1)
		d := deletegroups.RequestData{GroupsNames: [][]byte{v.ClusterID()}}
		f.Release()
		frameOf("bobby", 2)
		return must(d.AppendTo(nil, 2))[2:7]
	}},
	{"arena's string after Reset", poison, func() any {
		var a arena.Arena
		name := a.Bytes("alice")
		a.Reset()
		a.Bytes("bobby")
		return name
	}},
	{"compressed value after the next batch", poison, func() any {
		var r records.Reader
		var values [][]byte
		for r.Open(batches(records.Snappy, "alice", "bobby")); r.Next(); {
			values = append(values, r.Record().Value())
		}
		return values[0]
	}},
	{"compressed value after Reader.Release", poison, func() any {
		var a, b records.Reader
		other := batches(records.Snappy, "bobby")
		a.Open(batches(records.Snappy, "alice"))
		a.Next()
		value := a.Record().Value()
		a.Release()
		b.Open(other)
		b.Next()
		return value
	}},
	{"record's Headers after Release", releasedHeaders, func() any {
		var r records.Reader
		f := read(must(fastcodec.AppendFrame(nil, batches(records.None, "alice"))))
		r.Open(f.Payload())
		r.Next()
		headers := r.Record().Headers()
		f.Release()
		read(must(fastcodec.AppendFrame(nil, batches(records.None, "bobby"))))
		value, _ := headers.Last("user")
		return value
	}},
	{"Record after a Mapper's function", staleRecord, func() any {
		var m records.Mapper
		var previous []records.Record
		var got []byte
		m.Map(nil, batches(records.None, "alice", "bobby"), func(r records.Record, _ *records.Edit) bool {
			previous = append(previous, r)
			got = previous[0].Value()
			return true
		})
		return got
	}},
	{"Builder's batch after Release", poison, func() any {
		finish := func(value string) []byte {
			var b records.Builder
			defer b.Release()
			b.Begin(records.NewBatchHeader())
			b.Append(0, nil, []byte(value))
			return must(b.Finish())
		}
		batch := finish("alice")
		finish("bobby")
		return batch[len(batch)-6 : len(batch)-1]
	}},
	{"iterator over all partitions after the next Parse", staleElement, func() any {
		var v metadata.Response
		parse(&v, "alice", 1)
		partitions := v.Partitions()
		parse(&v, "bobby", 2)
		for p := range partitions {
			return p.Topic()
		}
		return nil
	}},
	{"element after a failed Parse", staleElement, func() any {
		var v metadata.Response
		parse(&v, "alice", 1)
		broker := v.Brokers().At(0)
		if v.Parse([]byte{0}, 12) == nil {
			return "no error"
		}
		return broker.Host()
	}},
}

func header(id int32) *fastcodec.ResponseHeaderData {
	return &fastcodec.ResponseHeaderData{Key: fastcodec.Metadata, Version: 12, CorrelationID: id}
}

func answer(name string, id int32) *metadata.ResponseData {
	d := metadata.NewResponseData()
	d.ClusterID, d.ControllerID = []byte(name), id
	d.Brokers = []metadata.ResponseBrokerData{{NodeID: id, Host: []byte(name)}}
	d.AddPartition([]byte(name), fastcodec.UUID{}, 0).ReplicaNodes = []int32{id}
	return &d
}

// read returns a frame of a connection of its own.
func read(b []byte) fastcodec.Frame {
	return must(fastcodec.NewReader(bytes.NewReader(b), fastcodec.Limits{}).Next())
}

func frameOf(name string, id int32) fastcodec.Frame {
	return read(must(fastcodec.AppendResponse(nil, header(id), answer(name, id))))
}

func parse(v *metadata.Response, name string, id int32) fastcodec.Frame {
	f := frameOf(name, id)
	_, body, _ := fastcodec.ParseResponse(f.Payload(), fastcodec.Metadata, 12)
	check(v.Parse(body, 12))
	return f
}

// dial returns a function that asks a mock, which answers for alice first, and then for bobby.
func dial() func(*metadata.Response) {
	near, far := net.Pipe()
	go func() {
		frames := fastcodec.NewReader(far, fastcodec.Limits{})
		for name := "alice"; ; name = "bobby" {
			id, _ := fastcodec.PeekCorrelationID(must(frames.Next()).Payload()[4:])
			far.Write(must(fastcodec.AppendResponse(nil, header(id), answer(name, id))))
		}
	}()
	c := must(client.Dial(context.Background(), "mock:0", client.Options{NoAPIVersions: true,
		DialFunc: func(context.Context, string, string) (net.Conn, error) { return near, nil }}))
	return func(v *metadata.Response) {
		check(c.DoVersion(context.Background(), 12, new(metadata.NewRequestData()), v))
	}
}

// batches returns one batch for each value.
func batches(codec records.Codec, values ...string) []byte {
	var b records.Builder
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(codec)
	for _, value := range values {
		b.Begin(h)
		b.Append(0, nil, []byte(value), records.Header{Key: []byte("user"), Value: []byte(value)})
		must(b.Finish())
	}
	return b.Bytes()
}
