package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describecluster"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

var onlyQuorum = map[fastcodec.APIKey]int16{fastcodec.DescribeCluster: -1}

// quorumLeader leads voters 1 to 3, of which 3 has never fetched. It refuses the first requests.
func quorumLeader(t *testing.T, refused int64) (address string) {
	var requests atomic.Int64
	b := brokertest.Broker{Highest: onlyQuorum, Answer: func(brokertest.Request) fastcodec.Appender {
		resp, n := describequorum.NewResponseData(), requests.Add(1)
		if n <= refused {
			resp.ErrorCode = fastcodec.CodeClusterAuthorizationFailed
			return &resp
		}
		p, now := resp.AddPartition([]byte("__cluster_metadata"), 0), 10000*n
		p.LeaderID, p.LeaderEpoch, p.HighWatermark = 2, 7, 98
		p.CurrentVoters = []describequorum.ResponseReplicaStateData{
			{ReplicaID: 2, LogEndOffset: 100, LastFetchTimestamp: now, LastCaughtUpTimestamp: now},
			{ReplicaID: 3, LogEndOffset: -1, LastFetchTimestamp: -1, LastCaughtUpTimestamp: -1},
			{ReplicaID: 1, LogEndOffset: 98, LastFetchTimestamp: now - 30, LastCaughtUpTimestamp: now - 530},
		}
		p.Observers = []describequorum.ResponseReplicaStateData{{ReplicaID: 4, LogEndOffset: 60, LastFetchTimestamp: now - 5, LastCaughtUpTimestamp: now - 9000}}
		return &resp
	}}
	return brokertest.Listen(t, b.Serve)
}

func TestQuorumPrintsTheStateAndChecksIt(t *testing.T) {
	t.Parallel() // it mostly waits
	const table = `leader 2, epoch 7, high watermark 98

node  role      log end      lag  last fetch  last caught up  caught up
----  --------  -------  -------  ----------  --------------  ---------
   1  follower       98        2   30 ms ago      530 ms ago  yes
   2  leader        100        0    0 ms ago        0 ms ago  yes
   3  follower  unknown  unknown     unknown         unknown  no
   4  observer       60       40    5 ms ago     9000 ms ago  no
`
	address := quorumLeader(t, 0)
	for _, c := range []liveCase{
		{"", 0, table + "\n2 of 3 voters caught up, a majority is 2\n", ""},
		{"-json", 0, `{"id":3,"role":"follower","logEndOffset":-1,"lag":null,`, ""},
		{"-check -without 3 -json", 0, `"healthy":true`, ""},
		{"-without 1 -timeout 2s", 1, table, "no majority: 1 of 3 voters caught up without node 1"},
		{"-without 1 -without 3 -json -timeout 2s", 1, `"healthy":false`, "no majority"},
		{"-max-age 500ms", 0, "no majority", ""},
		{"-max-age 500ms -check -timeout 2s", 1, "", "no majority"},
		{"-check -without=", 1, "", "want a node id"},
		{"-check -without -1", 1, "", "want a node id"},
		{"-check 1", 1, "", "unexpected argument"},
		{"-check -watch", 1, "", "excludes -check"},
	} {
		c.run(t, "", "quorum", "-bootstrap", address)
	}
}

// loneVoter answers as the leader of a partition, with DescribeQuorum up to a version.
func loneVoter(t *testing.T, topic string, partition int32, version int16) (address string) {
	highest := map[fastcodec.APIKey]int16{fastcodec.DescribeCluster: -1, fastcodec.DescribeQuorum: version}
	b := brokertest.Broker{Highest: highest, Answer: func(brokertest.Request) fastcodec.Appender {
		resp := describequorum.NewResponseData()
		p := resp.AddPartition([]byte(topic), partition)
		p.LeaderID = 1
		p.CurrentVoters = []describequorum.ResponseReplicaStateData{{ReplicaID: 1, LastFetchTimestamp: -1, LastCaughtUpTimestamp: 5000}}
		return &resp
	}}
	return brokertest.Listen(t, b.Serve)
}

func TestQuorumJudgesOnlyWhatTheResponseSays(t *testing.T) {
	const metadataLog = "__cluster_metadata"
	for _, test := range []struct {
		topic     string
		partition int32
		version   int16
		liveCase
	}{
		{metadataLog, 0, 2, liveCase{"-check", 0, "0 ms ago  yes\n", ""}},
		{"t", 42, 2, liveCase{"", 1, "", `is about partition 42 of "t"`}},
		{"t", 0, 2, liveCase{"-check", 1, "", `is about partition 0 of "t"`}},
		{metadataLog, 1, 2, liveCase{"-check", 1, "", "is about partition 1 of"}},
		{metadataLog, 0, 0, liveCase{"", 0, "unknown  unknown\n", ""}},
		{metadataLog, 0, 0, liveCase{"-check", 1, "unknown  unknown\n", "no timestamps"}},
		{metadataLog, 0, 0, liveCase{"-json", 0, `"caughtUp":false`, ""}},
	} {
		test.run(t, "", "quorum", "-bootstrap", loneVoter(t, test.topic, test.partition, test.version))
	}
}

// firstWrites keeps as many writes as it has capacity for, and fails after that.
type firstWrites []string

func (w *firstWrites) Write(p []byte) (int, error) {
	if len(*w) == cap(*w) {
		return 0, io.ErrClosedPipe
	}
	*w = append(*w, string(p))
	return len(p), nil
}

func TestQuorumWatchGoesOnAfterAnError(t *testing.T) {
	lines := make(firstWrites, 0, 2)
	run([]string{"quorum", "-watch", "-interval", "1ms", "-json", "-bootstrap", quorumLeader(t, 1)}, nil, &lines, io.Discard)
	if len(lines) != 2 || !strings.HasPrefix(lines[0], `{"healthy":false`) || !strings.Contains(lines[1], `"healthy":true`) {
		t.Errorf("lines %q", lines)
	}
}

func TestQuorumShowsTheDirectoriesOfANodeWithTwoRows(t *testing.T) {
	b := brokertest.Broker{Answer: func(brokertest.Request) fastcodec.Appender {
		resp := describequorum.NewResponseData()
		p := resp.AddPartition([]byte("__cluster_metadata"), 0)
		p.CurrentVoters = []describequorum.ResponseReplicaStateData{{ReplicaID: 3, ReplicaDirectoryID: fastcodec.UUID{Lo: 1}}}
		p.Observers = []describequorum.ResponseReplicaStateData{{ReplicaID: 3, ReplicaDirectoryID: fastcodec.UUID{Lo: 2}}}
		return &resp
	}}
	for _, row := range []string{"3 (directory AAAAAAAAAAAAAAAAAAAAAQ)  follower", "3 (directory AAAAAAAAAAAAAAAAAAAAAg)  observer"} {
		liveCase{stdout: row}.run(t, "", "quorum", "-bootstrap", brokertest.Listen(t, b.Serve))
	}
}

func TestQuorumConfirmsNoNodeThatHasJustStopped(t *testing.T) {
	for _, c := range []liveCase{
		{"-json", 0, `"healthy":false`, ""},
		{"-check", 1, "2500 ms ago  no\n", "no majority: 1 of 2 voters"},
		{"", 0, "\nunconfirmed: ", ""},
	} {
		var requests atomic.Int64
		b := brokertest.Broker{Highest: onlyQuorum, Answer: func(brokertest.Request) fastcodec.Appender {
			resp, now := describequorum.NewResponseData(), 2500*requests.Add(1)
			resp.AddPartition([]byte("__cluster_metadata"), 0).CurrentVoters = []describequorum.ResponseReplicaStateData{
				{ReplicaID: 0, LastFetchTimestamp: now, LastCaughtUpTimestamp: now},
				{ReplicaID: 1, LastFetchTimestamp: 2500, LastCaughtUpTimestamp: 2500},
			}
			return &resp
		}}
		c.run(t, "", "quorum", "-bootstrap", brokertest.Listen(t, b.Serve))
	}
}

func TestQuorumLogsInAtANamedControllerOnlyAfterTheTLSChecks(t *testing.T) {
	trusted := brokertest.TLS(t) // for 127.0.0.1
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: trusted.Certificates[0].Leaf.Raw})
	config := `security.protocol=SASL_SSL
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="p";
ssl.truststore.certificates=` + strings.ReplaceAll(string(ca), "\n", `\n`)
	for _, tt := range []struct {
		host string
		tls  *tls.Config
		want liveCase
	}{
		{"127.0.0.1", trusted, liveCase{"", 0, "leader 7", ""}},
		{"localhost", trusted, liveCase{"", 1, "", "not valid for this host"}},
		{"127.0.0.1", brokertest.TLS(t), liveCase{"", 1, "", x509.UnknownAuthorityError{}.Error()}},
		{"127.0.0.1", nil, liveCase{"", 1, "", "TLS"}},
	} {
		var loggedIn, named atomic.Bool
		leader := brokertest.Broker{TLS: tt.tls, Mechanism: "PLAIN"}
		leader.Token = func(string) (string, error) { loggedIn.Store(true); return "", nil }
		leader.Answer = func(brokertest.Request) fastcodec.Appender {
			resp := describequorum.NewResponseData()
			resp.AddPartition([]byte("__cluster_metadata"), 0).LeaderID = 7
			return &resp
		}
		port := netip.MustParseAddrPort(brokertest.Listen(t, leader.Serve)).Port()
		follower := brokertest.Broker{TLS: trusted, Mechanism: "PLAIN", Token: brokertest.Accept("\x00u\x00p")}
		follower.Answer = func(r brokertest.Request) fastcodec.Appender {
			switch {
			case r.Key() == fastcodec.DescribeCluster:
				return &describecluster.ResponseData{EndpointType: fastcodec.EndpointController, ControllerID: 7, Brokers: []describecluster.ResponseBrokerData{{BrokerID: 7, Host: []byte(tt.host), Port: int32(port)}}}
			case named.Swap(true): // ends the search before the timeout
				return &describequorum.ResponseData{ErrorCode: fastcodec.CodeClusterAuthorizationFailed}
			}
			return &describequorum.ResponseData{ErrorCode: fastcodec.CodeNotLeaderOrFollower}
		}
		tt.want.run(t, config, "quorum", "-config", "-", "-bootstrap", brokertest.Listen(t, follower.Serve))
		if want := tt.want.stderr == ""; loggedIn.Load() != want {
			t.Errorf("%+v: the leader got the password: %v", tt.want, loggedIn.Load())
		}
	}
}

// standalone is a controller that is its own quorum.
func standalone(t *testing.T, id int32) (address string) {
	b := brokertest.Broker{Answer: func(r brokertest.Request) fastcodec.Appender {
		if r.Key() == fastcodec.DescribeCluster {
			return &describecluster.ResponseData{EndpointType: fastcodec.EndpointController, ClusterID: []byte("AAEC"), ControllerID: id}
		}
		resp := describequorum.NewResponseData()
		p := resp.AddPartition([]byte("__cluster_metadata"), 0)
		p.LeaderID, p.CurrentVoters = id, []describequorum.ResponseReplicaStateData{{ReplicaID: id, LastFetchTimestamp: 1, LastCaughtUpTimestamp: 1}}
		resp.Nodes = []describequorum.ResponseNodeData{{NodeID: id, Listeners: []describequorum.ResponseListenerData{
			{Name: []byte("A"), Host: []byte("c.example"), Port: 9093}, {Name: []byte("B"), Host: []byte("::1"), Port: 65535}}}}
		return &resp
	}}
	return brokertest.Listen(t, b.Serve)
}

func TestQuorumShowsClusterIDEndpointsAndSilentAddresses(t *testing.T) {
	dead := brokertest.Listen(t, func(net.Conn) {})
	for _, c := range []liveCase{
		{"", 0, "\ncluster AAEC\nno answer from " + dead + "\n", ""},
		{"", 0, "yes        A://c.example:9093,B://[::1]:65535\n", ""},
		{"-json", 0, `"endpoints":["A://c.example:9093","B://[::1]:65535"]}],"observers":[],"clusterId":"AAEC","unanswered":["` + dead + `"],"healthy":true`, ""},
	} {
		c.run(t, "", "quorum", "-bootstrap", standalone(t, 1)+","+standalone(t, 1)+","+dead)
	}
}

func TestQuorumDoesNotPassOneControllerAmongSilentAddresses(t *testing.T) {
	t.Parallel() // it mostly waits
	alone := standalone(t, 3)
	dead := brokertest.Listen(t, func(net.Conn) {}) + "," + brokertest.Listen(t, func(net.Conn) {})
	reason := "the addresses may not be one quorum: " + alone + " reports 1 node, but 2 of the 3 listed addresses gave no answer"
	for _, c := range []liveCase{
		{"-check -timeout 2s", 1, "as " + alone + " reports it; the addresses may not be one quorum\n", reason},
		{"-json -timeout 2s", 0, `"healthy":false,"summary":"` + reason, ""},
		{"", 0, reason, ""},
	} {
		c.run(t, "", "quorum", "-bootstrap", dead+","+alone)
	}
}

func TestQuorumNamesAddressesThatDisagree(t *testing.T) {
	t.Parallel() // it mostly waits
	a, b := standalone(t, 1), standalone(t, 3)
	for _, c := range []liveCase{
		{"-check -timeout 1s", 1, "as " + a + " reports it; the addresses are not one quorum", b + ": leader 3"},
		{"-json -timeout 1s", 0, `"healthy":false,"summary":"the addresses are not one quorum: ` + a + ": leader 1", ""},
		{"", 0, b + ": leader 3", ""},
	} {
		c.run(t, "", "quorum", "-bootstrap", a+","+b)
	}
}
