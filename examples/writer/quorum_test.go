package writer

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"
	"weak"

	"github.com/kafkawire/kafkawire/examples/basics"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestAnswerEqualsThatOfTheStructs(t *testing.T) {
	for leader, code := range map[int32]fastcodec.ErrorCode{1: 0, 0: 0, -1: fastcodec.CodeNotLeaderOrFollower} {
		t.Run(fmt.Sprint("leader ", leader), func(t *testing.T) { testAnswer(t, leader, code) })
	}
}

// testAnswer compares the two handlers. The partition of the metadata log must get the given code.
func testAnswer(t *testing.T, leader int32, code fastcodec.ErrorCode) {
	own := &Quorum{leader, 2, 3, []Replica{{4, [16]byte{5}, 6, 7, 8, []Listener{{"CONTROLLER", "host", 9093}}}}, []Replica{{ID: 9}}}
	voter := basics.Replica{ID: 4, Directory: [16]byte{5}, End: 6, LastFetchMs: 7, CaughtUpMs: 8}
	voter.Listeners = []basics.Listener{{Name: "CONTROLLER", Host: "host", Port: 9093}}
	plain := &basics.Quorum{Leader: leader, Epoch: 2, HighWatermark: 3, Voters: []basics.Replica{voter}, Observers: []basics.Replica{{ID: 9}}}

	var req describequorum.RequestData
	req.AddPartition([]byte("unknown"), 0)
	for _, partition := range []int32{1, 0, 0} {
		req.AddPartition([]byte("__cluster_metadata"), partition)
	}
	var h QuorumHandler
	var out fastcodec.Encoder
	for version := range int16(3) {
		body := must(req.AppendTo(nil, version))
		if got := must(h.Answer(own, body, version)).Topics[1].Partitions[1].Code; got != code {
			t.Errorf("v%d: got %v, want %v", version, got, code)
		}
		header := &fastcodec.ResponseHeaderData{Key: fastcodec.DescribeQuorum, Version: version}
		want := must(fastcodec.AppendResponse(nil, header, must(new(basics.QuorumHandler).Answer(plain, body, version))))
		n := testenv.Allocations(10, func() {
			err := out.Response(header, must(h.Answer(own, body, version)))
			if err != nil || !bytes.Equal(out.Bytes(), want) {
				t.Fatalf("v%d: got %x, %v; want %x", version, out.Bytes(), err, want)
			}
			out.Reset()
		})
		if n > 0 && testenv.Plain {
			t.Errorf("v%d: %d allocations", version, n)
		}
	}
}

func TestHandlerKeepsNothingOfEarlierRequests(t *testing.T) {
	var h QuorumHandler
	var bodies []weak.Pointer[byte]
	var quorums []weak.Pointer[Quorum]
	for unknown := 20; unknown >= 0; unknown-- { // each request is shorter than the one before
		var req describequorum.RequestData
		for i := range unknown {
			req.AddPartition(fmt.Append(nil, i), 0)
		}
		req.AddPartition([]byte("__cluster_metadata"), 0)
		body, q := must(req.AppendTo(nil, 2)), new(Quorum)
		must(h.Answer(q, body, 2))
		bodies = append(bodies, weak.Make(&body[0]))
		quorums = append(quorums, weak.Make(q))
	}
	runtime.GC()
	for i := range len(bodies) - 1 {
		if body, q := bodies[i].Value(), quorums[i].Value(); body != nil || q != nil {
			t.Errorf("request %d: body kept: %v, Quorum kept: %v", i, body != nil, q != nil)
		}
	}
	runtime.KeepAlive(&h)
}
