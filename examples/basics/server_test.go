package basics

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
)

var longName = strings.Repeat("orders.", 6)

func newCluster() *Cluster {
	listeners := []Listener{{"CONTROLLER", longName, 9093}, {"OTHER", "b", 9094}}
	return &Cluster{
		ID:      longName,
		Brokers: []Broker{{ID: 4, Host: longName, Port: 9092}},
		Topics: map[string]*Topic{
			longName:             {Partitions: []Partition{{4, 1, []int32{4, 5}, []int32{4}}, {5, 2, []int32{5}, []int32{5}}}},
			"__consumer_offsets": {Internal: true, Partitions: []Partition{{4, 7, []int32{4}, []int32{4}}}},
		},
		Quorum: Quorum{
			Leader: 3, Epoch: 9, HighWatermark: 700,
			Voters:    []Replica{{1, [16]byte{1}, 700, 5, 4, listeners}, {3, [16]byte{3}, 739, 6, 6, listeners[:1]}},
			Observers: []Replica{{4, [16]byte{4}, 600, -1, -1, nil}},
		},
	}
}

// exchanger returns a function that sends a request to the plain server, and parses its response.
func exchanger(t *testing.T) func(req fastcodec.Appender, version int16, resp fastcodec.Message) {
	conn, serverConn := net.Pipe()
	t.Cleanup(func() { conn.Close() })
	go func() {
		defer serverConn.Close()
		Serve(serverConn, newCluster())
	}()
	frames := fastcodec.NewReader(conn, fastcodec.Limits{})
	var buf []byte
	return func(req fastcodec.Appender, version int16, resp fastcodec.Message) {
		buf = must(fastcodec.AppendRequest(buf[:0], &fastcodec.RequestHeaderData{Key: req.APIKey(), Version: version}, req))
		must(conn.Write(buf))
		frame := must(frames.Next())
		buf = append(buf[:0], frame.Payload()...)
		frame.Release()
		_, body, err := fastcodec.ParseResponse(buf, req.APIKey(), version)
		check(err)
		check(resp.Parse(body, version))
	}
}

func TestQuorumAtEveryVersion(t *testing.T) {
	exchange := exchanger(t)
	req := describequorum.NewRequestData()
	req.AddPartition(topic, 1)
	req.AddPartition(topic, 0)
	req.AddPartition(topic, 0)
	var resp describequorum.Response
	for version, want := range []string{
		"1: error 3; 0: leader 3/9 at 700, 1/0 at 700 (-1 -1), 3/0 at 739 (-1 -1), 4/0 at 600 (-1 -1); 0: error 3; ",
		"1: error 3; 0: leader 3/9 at 700, 1/0 at 700 (5 4), 3/0 at 739 (6 6), 4/0 at 600 (-1 -1); 0: error 3; ",
		"1: error 3; 0: leader 3/9 at 700, 1/1 at 700 (5 4), 3/3 at 739 (6 6), 4/4 at 600 (-1 -1); 0: error 3; " +
			"1 CONTROLLER://" + longName + ":9093; 1 OTHER://b:9094; 3 CONTROLLER://" + longName + ":9093; ",
	} {
		noAllocations(t, func() { exchange(&req, int16(version), &resp) })
		got := ""
		for p := range resp.Partitions() {
			if p.ErrorCode() != 0 {
				got += fmt.Sprintf("%d: error %d; ", p.Partition(), p.ErrorCode())
				continue
			}
			got += fmt.Sprintf("%d: leader %d/%d at %d", p.Partition(), p.LeaderID(), p.LeaderEpoch(), p.HighWatermark())
			for _, r := range slices.AppendSeq(slices.Collect(p.CurrentVoters().All()), p.Observers().All()) {
				got += fmt.Sprintf(", %d/%d at %d (%d %d)", r.ReplicaID(), r.ReplicaDirectoryID().Hi>>56, r.LogEndOffset(), r.LastFetchTimestamp(), r.LastCaughtUpTimestamp())
			}
			got += "; "
		}
		for node := range resp.Nodes().All() {
			for l := range node.Listeners().All() {
				got += fmt.Sprintf("%d %s://%s:%d; ", node.NodeID(), l.Name(), l.Host(), l.Port())
			}
		}
		if got != want {
			t.Errorf("version %d:\n got %s\nwant %s", version, got, want)
		}
	}
}

// Kafka's quorum tool crashes at a partition that has neither a leader nor an error.
func TestQuorumWithoutALeaderIsAnError(t *testing.T) {
	req := describequorum.NewRequestData()
	for _, partition := range []int32{1, 0, 0} {
		req.AddPartition(topic, partition)
	}
	var h QuorumHandler
	for leader, want := range map[int32]string{
		-1: "error 0; error 3, 0 voters; error 6, 0 voters; error 3, 0 voters",
		0:  "error 0; error 3, 0 voters; error 0, 2 voters; error 3, 0 voters",
	} {
		q := newCluster().Quorum
		q.Leader = leader
		for version := range int16(3) {
			body := must(req.AppendTo(nil, version))
			var resp *describequorum.ResponseData
			noAllocations(t, func() { resp = must(h.Answer(&q, body, version)) })
			got := fmt.Sprintf("error %d", resp.ErrorCode)
			for _, p := range resp.Topics[0].Partitions {
				got += fmt.Sprintf("; error %d, %d voters", p.ErrorCode, len(p.CurrentVoters))
			}
			if got != want {
				t.Errorf("leader %d, version %d:\n got %s\nwant %s", leader, version, got, want)
			}
		}
	}
}

func TestMetadataAtEveryVersion(t *testing.T) {
	exchange := exchanger(t)
	orders := longName + " 0: 4 [4 5] [4] 1: 5 [5] [5]"
	var resp metadata.Response
	_, highest, _ := fastcodec.Metadata.Versions()
	for version := range highest + 1 {
		all, some := metadata.NewRequestData(), metadata.NewRequestData()
		some.AllowAutoTopicCreation = true // older versions can't forbid it
		all.Topics = nil
		for _, name := range []string{longName, "missing", longName} {
			some.Topics = append(some.Topics, metadata.RequestTopicData{Topic: []byte(name)})
		}
		internal := "__consumer_offsets internal 0: 4 [4] [4]"
		if version == 0 {
			internal = strings.Replace(internal, " internal", "", 1)
		}
		for req, want := range map[*metadata.RequestData][]string{&all: {internal, orders}, &some: {"missing error 3", orders}} {
			noAllocations(t, func() { exchange(req, version, &resp) })
			if got := listTopics(&resp); !slices.Equal(got, want) {
				t.Errorf("version %d:\n got %q\nwant %q", version, got, want)
			}
			if b := resp.Brokers(); b.Len() != 1 || string(b.At(0).Host()) != longName || b.At(0).Port() != 9092 {
				t.Errorf("version %d has other brokers: % x", version, resp.Body())
			}
		}
	}
}

// franz-go sends DescribeQuorum to the controller, and fails unless that is among the brokers.
func TestControllerIsABroker(t *testing.T) {
	var resp metadata.Response
	exchanger(t)(new(metadata.RequestData), 12, &resp)
	if got := resp.ControllerID(); got != 4 {
		t.Errorf("the controller is %d, but the only broker is 4", got)
	}
}

// Clients find the topic in the response by the id that they asked for.
func TestMetadataForATopicID(t *testing.T) {
	id := fastcodec.UUID{Hi: 7, Lo: 8}
	var resp metadata.Response
	exchanger(t)(&metadata.RequestData{Topics: []metadata.RequestTopicData{{TopicID: id}}}, 12, &resp)
	if got := resp.Topics().At(0); got.TopicID() != id || got.ErrorCode() != fastcodec.CodeUnknownTopicID {
		t.Errorf("the topic has id %v and error %v", got.TopicID(), got.ErrorCode())
	}
}

func listTopics(resp *metadata.Response) (lines []string) {
	for t := range resp.Topics().All() {
		line := string(t.Topic())
		if t.IsInternal() {
			line += " internal"
		}
		if t.ErrorCode() != 0 {
			line += fmt.Sprintf(" error %d", t.ErrorCode())
		}
		for p := range t.Partitions().All() {
			line += fmt.Sprintf(" %d: %d %v %v", p.Partition(), p.LeaderID(), slices.Collect(p.ReplicaNodes().All()), slices.Collect(p.IsrNodes().All()))
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return lines
}
