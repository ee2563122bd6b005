package basics

import (
	"errors"
	"io"
	"net"
	"runtime"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestIdleConnectionsHoldNoFrames(t *testing.T) {
	for name, serve := range servers {
		t.Run(name, func(t *testing.T) { testIdleConnections(t, serve) })
	}
}

func testIdleConnections(t *testing.T, serve func(io.ReadWriter) error) {
	var tagged, named, partitioned, growing describequorum.RequestData
	tagged.AddPartition(topic, 0)
	tagged.UnknownTags = []fastcodec.Tag{{Number: 9, Data: make([]byte, 1000<<10)}}
	for i := range 30 {
		named.AddPartition(make([]byte, fastcodec.MaxString-i), 0)
	}
	for i := range int32(100_000) {
		partitioned.AddPartition(topic, i)
	}
	for i := range int32(12_000) {
		growing.AddPartition(topic, i)
	}
	for _, c := range []struct {
		name        string
		req         *describequorum.RequestData
		connections int
	}{
		{"a large tag", &tagged, 50},
		{"long names", &named, 50},
		{"many partitions", &partitioned, 1}, // the arrays of one response exceed the limit
		{"a small request with a large response", &growing, 5},
	} {
		t.Run(c.name, func(t *testing.T) {
			request := must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.DescribeQuorum}, c.req))
			responses := make([]describequorum.Response, c.connections)
			before := testenv.LiveHeap()
			for i := range responses {
				conn, serverConn := net.Pipe()
				defer conn.Close()
				go serve(serverConn)
				must(conn.Write(request))
				err := ReadVoters(fastcodec.NewReader(conn, fastcodec.Limits{}), &responses[i], 0, map[int32]int64{})
				if err != nil && !errors.Is(err, fastcodec.CodeUnknownTopicOrPartition.Err()) {
					t.Fatal(err)
				}
				must(conn.Write(nil)) // returns when the server reads again
				if i%10 == 0 {
					testenv.LiveHeap() // empties the pools, or all connections would share one buffer
				}
			}
			if held := testenv.LiveHeap() - before; held > 10e6 {
				t.Errorf("%d idle connections hold %d bytes", len(responses), held)
			}
			runtime.KeepAlive(request)
			runtime.KeepAlive(responses)
		})
	}
}
