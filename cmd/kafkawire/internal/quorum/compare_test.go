package quorum

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describecluster"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// member is a controller or broker. Controller N is registered as cN:1.
type member struct {
	id, leader int32   // a broker has id 0
	voters     []int32 // 1 to 3 if nil
	cluster    string  // appended to the cluster id
	disk       uint64  // of all voters
	host       string  // in the endpoints of all voters
	observer   int32   // none if 0
	committed  int64   // the high watermark
	static     bool    // the voters have no directory ids

	elected    time.Duration // there is no leader before
	slow, lag  time.Duration // delays DescribeQuorum; both requests
	mute, deny bool          // refuses DescribeCluster; DescribeQuorum
	unloaded   bool          // knows no metadata.version
	old        bool          // knows one that lacks DescribeCluster
	gateway    bool          // doesn't serve DescribeQuorum
	combined   bool          // a controller that also serves Metadata
}

func (m member) start() *brokertest.Broker {
	begun := time.Now()
	b := &brokertest.Broker{Answer: func(r brokertest.Request) fastcodec.Appender {
		time.Sleep(m.lag)
		leader := m.leader
		if time.Since(begun) < m.elected {
			leader = -1
		}
		if r.Key() == fastcodec.DescribeCluster {
			return m.describeCluster(r, leader)
		}
		time.Sleep(m.slow)
		resp := describequorum.NewResponseData()
		p := resp.AddPartition([]byte("__cluster_metadata"), 0)
		switch {
		case m.deny:
			resp.ErrorCode = fastcodec.CodeClusterAuthorizationFailed
		case m.id == 0 && leader < 0:
			return nil
		case m.id != 0 && m.id != leader:
			p.ErrorCode = fastcodec.CodeNotLeaderOrFollower
		default:
			p.LeaderID, p.HighWatermark = leader, m.committed
			if m.observer != 0 {
				p.Observers = append(p.Observers, describequorum.ResponseReplicaStateData{ReplicaID: m.observer})
			}
			voters := m.voters
			if voters == nil {
				voters = []int32{1, 2, 3}
			}
			for _, id := range voters {
				directory := fastcodec.UUID{Hi: m.disk, Lo: uint64(id)}
				if m.static {
					directory = fastcodec.UUID{}
				}
				p.CurrentVoters = append(p.CurrentVoters, describequorum.ResponseReplicaStateData{
					ReplicaID: id, ReplicaDirectoryID: directory, LastFetchTimestamp: clock(), LastCaughtUpTimestamp: clock()})
				resp.Nodes = append(resp.Nodes, describequorum.ResponseNodeData{NodeID: id, Listeners: []describequorum.ResponseListenerData{
					{Name: []byte("C"), Host: fmt.Append(nil, "c", id, m.host), Port: 1}}})
			}
		}
		return &resp
	}}
	if !m.unloaded {
		b.FeaturesEpoch = 1
	}
	if m.gateway {
		b.Highest = map[fastcodec.APIKey]int16{fastcodec.DescribeQuorum: -1}
	} else if m.id != 0 && !m.combined {
		b.Highest = map[fastcodec.APIKey]int16{fastcodec.Metadata: -1}
	}
	return b
}

func (m member) describeCluster(r brokertest.Request, leader int32) fastcodec.Appender {
	var req describecluster.Request
	switch err := req.Parse(r.Body, r.Version()); {
	case err != nil || (req.EndpointType() == fastcodec.EndpointBroker) != (m.id == 0):
		return &describecluster.ResponseData{ErrorCode: fastcodec.CodeMismatchedEndpointType}
	case m.unloaded || m.old:
		return &describecluster.ResponseData{ErrorCode: fastcodec.CodeUnsupportedVersion}
	case m.mute:
		return &describecluster.ResponseData{ErrorCode: fastcodec.CodeClusterAuthorizationFailed}
	case m.id == 0:
		leader = 77 // any broker
	}
	resp := &describecluster.ResponseData{EndpointType: req.EndpointType(), ClusterID: []byte("id" + m.cluster), ControllerID: leader}
	for id := range int32(3) {
		resp.Brokers = append(resp.Brokers, describecluster.ResponseBrokerData{BrokerID: id + 1, Host: fmt.Append(nil, "c", id+1), Port: 1})
	}
	return resp
}

func TestCheckPassesOnlyIfTheAddressesAreOneQuorum(t *testing.T) {
	type members = map[string]member
	const timeout, quick, frozen = 10 * time.Second, 100 * time.Millisecond, 2100 * time.Millisecond
	c1, c2, c3 := member{id: 1, leader: 1}, member{id: 2, leader: 1}, member{id: 3, leader: 1}
	alone := func(id int32) member { return member{id: id, leader: id, voters: []int32{id}} }
	for _, tt := range []struct {
		name, given string
		members     members
		within      time.Duration
		want        string
	}{
		{"healthy", "c1 c2 c3 b", members{"c1": c1, "c2": c2, "c3": c3, "b": {leader: 1}}, quick, ""},
		{"one address twice", "c1 c1", members{"c1": c1}, quick, ""},
		{"a dead one", "c1 c2 c3", members{"c1": c1, "c2": c2}, quick, ""},
		{"a frozen one", "c1 c2 frozen", members{"c1": c1, "c2": c2}, frozen, ""},
		{"one freezes after ApiVersions", "c1 c2 silent", members{"c1": c1, "c2": c2}, 2 * frozen, ""},
		{"a follower freezes", "c1 c2", members{"c1": c1, "c2": {id: 2, leader: 1, slow: time.Minute}}, 2 * frozen, ""},
		{"a slow broker", "c1 b", members{"c1": c1, "b": {leader: 1, slow: 6 * time.Second}}, 2 * frozen, ""},
		{"a broker still forwards to the frozen leader", "frozen c2 b", members{"c2": {id: 2, leader: 2}, "b": {leader: -1}}, 2 * frozen, ""},
		{"two proxies", "b x", members{"b": {leader: 1, host: ".one"}, "x": {leader: 1, host: ".two"}}, quick, ""},
		{"a gateway without DescribeQuorum", "c1 b", members{"c1": c1, "b": {gateway: true}}, quick, ""},
		{"a follower with one listener for all", "c2", members{"c1": c1, "c2": {id: 2, leader: 1, combined: true}}, quick, ""},
		{"one voter that refuses DescribeCluster", "c1 b", members{"c1": {id: 1, leader: 1, voters: []int32{1}, mute: true}, "b": {leader: 1, voters: []int32{1}}}, quick, ""},
		{"one voter and an observer", "c1 c2", members{"c1": {id: 1, leader: 1, voters: []int32{1}, observer: 2}, "c2": c2}, quick, ""},
		{"the leader has another address", "forwarded c2", members{"forwarded": c1, "c2": c2}, quick, ""},
		{"followers that name no leader", "c1 c2", members{"c1": {id: 1, leader: 1, mute: true}, "c2": {id: 2, leader: 1, mute: true}}, quick, ""},
		{"an old metadata.version", "c1 c2", members{"c1": {id: 1, leader: 1, old: true, static: true}, "c2": {id: 2, leader: 1, old: true}}, quick, ""},
		{"an old metadata.version, and a broker", "b c2", members{"b": {leader: 1, static: true}, "c2": {id: 2, leader: 1, old: true}}, quick, ""},
		{"a leader that reports no features", "c1 c2", members{"c1": {id: 1, leader: 1, unloaded: true, static: true}, "c2": {id: 2, leader: 1, unloaded: true}}, quick, ""},
		{"a follower joins late", "c1 c2", members{"c1": c1, "c2": {id: 2, leader: 1, elected: 3 * time.Second}}, 3500 * time.Millisecond, ""},
		{"a stranger that wasn't given", "c2", members{"c1": {id: 1, leader: 1, slow: quick}, "c2": c2, "c3": alone(3)}, time.Second, ""},

		{"formatted again", "c1 c3", members{"c1": {id: 1, leader: -1}, "c3": alone(3)}, timeout, "c1:1: no leader, cluster id"},
		{"formatted again, and only named", "c1", members{"c1": {id: 1, leader: -1}, "c3": alone(3)}, timeout, "c3:1: leader 3, epoch 0, voters [3 AAAAAAAAAAAAAAAAAAAAAw C://c3:1]"},
		{"formatted again, and a broker", "b c3", members{"b": {leader: -1}, "c3": alone(3)}, timeout, "b:1: no response to DescribeQuorum"},
		{"formatted again, and a mute one", "c1 c3", members{"c1": {id: 1, leader: -1, mute: true}, "c3": alone(3)}, timeout, "c1:1: not the leader"},
		{"formatted again, and a refusal", "c1 c3", members{"c1": {id: 1, leader: 1, deny: true}, "c3": alone(3)}, timeout, "CLUSTER_AUTHORIZATION_FAILED"},
		{"restarted without a leader", "c1 x", members{"c1": c1, "x": {id: 2, leader: -1, unloaded: true}}, timeout, "x:1: no leader since it started"},
		{"restarted without a leader, and a broker", "b x", members{"b": {leader: 1}, "x": {id: 2, leader: -1, unloaded: true}}, timeout, "x:1: no leader since it started"},
		{"restarted without a leader, and a static broker", "b x", members{"b": {leader: 1, static: true}, "x": {id: 2, leader: -1, unloaded: true}}, timeout, "x:1: no leader since it started"},
		{"restarted without a leader, and an old leader", "c1 x", members{"c1": {id: 1, leader: 1, old: true, static: true}, "x": {id: 2, leader: -1, unloaded: true}}, timeout, "x:1: no leader since it started"},
		{"a follower of an older cluster", "b x", members{"b": {leader: 1}, "x": {id: 2, leader: 1, old: true}}, timeout, "x:1: not the leader, and names none"},
		{"the leader was formatted again", "c1 c2", members{"c1": alone(1), "c2": c2}, timeout, "c2:1: leader 1 of controllers [1 2 3]"},
		{"the leader was formatted again, and only named", "c2", members{"c1": alone(1), "c2": c2}, timeout, "c2:1: leader 1"},
		{"the leader was formatted again, and is elsewhere", "x c2", members{"x": alone(1), "c2": c2}, timeout, "c2:1: leader 1"},
		{"a gateway to another cluster", "c1 b", members{"c1": c1, "b": {gateway: true, cluster: "2"}}, timeout, "cluster id2"},
		{"a follower of another leader", "c2 c3", members{"c2": c2, "c3": alone(3)}, timeout, "c2:1: leader 1"},
		{"a follower of a namesake", "c2 x", members{"c1": c1, "c2": c2, "x": alone(1)}, timeout, "c1:1: leader 1"},
		{"two leaders", "c1 c3", members{"c1": alone(1), "c3": alone(3)}, timeout, "c1:1: leader 1"},
		{"two leaders, one slow", "c1 c3", members{"c1": {id: 1, leader: 1, slow: time.Minute}, "c3": alone(3)}, timeout, "c1:1: no response"},
		{"two leaders with one id, one slow", "c1 x", members{"c1": {id: 1, leader: 1, disk: 1, slow: 4 * time.Second}, "x": c1}, timeout, "c1:1: leader 1"},
		{"two leaders, one far away", "x c1", members{"x": {id: 1, leader: 1, disk: 1, lag: 1500 * time.Millisecond}, "c1": c1}, timeout, "x:1: leader 1"},
		{"two leaders, one overloaded", "x c1", members{"x": {id: 1, leader: 1, disk: 1, lag: 3 * time.Second}, "c1": c1}, timeout, "x:1: leader 1"},
		{"two leaders, one slow and mute", "x c1", members{"x": {id: 3, leader: 3, mute: true, slow: 3 * time.Second}, "c1": c1}, timeout, "x:1: leader 3"},
		{"two cluster ids", "c1 b", members{"c1": c1, "b": {leader: 1, cluster: "2"}}, timeout, "cluster id2"},
		{"a follower of another cluster", "c1 c2", members{"c1": c1, "c2": {id: 2, leader: 1, cluster: "2\n"}}, timeout, `cluster id2\u000a`},
		{"other voters", "c1 b", members{"c1": c1, "b": {leader: 1, voters: []int32{1, 2, 4}}}, timeout, "C://c4:1"},
		{"other disks", "c1 x", members{"c1": c1, "x": {id: 1, leader: 1, disk: 1}}, timeout, "AAAAAAAAAAEAAAAAAAAAAQ"},
		{"a copy of the disks", "c1 x", members{"c1": c1, "x": {id: 1, leader: 1, host: ".copy", committed: 5}}, timeout, "C://c1.copy:1"},
	} {
		given := addresses(tt.given)
		for range 2 {
			slices.Reverse(given)
			run := func(t *testing.T) {
				all := nodes{}
				for name, m := range tt.members {
					all[name+":1"] = m.start()
				}
				c, begun := cluster(all, given...), time.Now()
				c.Timeout = timeout
				s, err := c.Check(t.Context(), nil)
				checkError(t, tt.name, err, tt.want)
				if took := time.Since(begun); took > tt.within || s == nil || err == nil && len(s.Voters) != 3 && !strings.HasPrefix(tt.name, "one voter") {
					t.Errorf("%s: %+v after %v, want at most %v", tt.name, s, took, tt.within)
				}
				for _, address := range given {
					m, runs := tt.members[strings.TrimSuffix(address, ":1")]
					if (!runs || m.slow > 2*frozen) && !slices.Contains(s.Unanswered, address) {
						t.Errorf("%s isn't among the unanswered %q", address, s.Unanswered)
					}
				}
				if err != nil {
					checkError(t, tt.name, err, "not one quorum")
					for _, address := range given {
						checkError(t, tt.name, err, address)
					}
				}
				time.Sleep(time.Hour) // until the slow ones have ended
			}
			t.Run(tt.name, func(t *testing.T) { synctest.Test(t, run) })
		}
	}
}

func TestSlowLoginIsNotTakenForFrozen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		second := member{id: 3, leader: 3, voters: []int32{3}}.start()
		second.Mechanism, second.Token = "PLAIN", func(string) (string, error) { time.Sleep(3 * time.Second); return "", nil }
		first := member{id: 1, leader: 1}.start()
		first.Mechanism, first.Token = "PLAIN", brokertest.Accept("\x00u\x00p")
		c := cluster(nodes{"c1:1": first, "c3:1": second}, "c1:1", "c3:1")
		c.Timeout, c.Options.SASL = 10*time.Second, client.Plain("u", "p")
		_, err := c.Check(t.Context(), nil)
		checkError(t, "slow login", err, "c3:1: leader 3")
		time.Sleep(time.Hour) // until the last login has ended
	})
}

// A follower can name its peers when there is no time left to ask them.
func TestFailureLeavesOutAddressesThatWereNotAsked(t *testing.T) {
	c := Cluster{Addresses: []string{"c2:1"}, learned: []string{"c1:1"}}
	checkError(t, "failure", c.failure(map[string]answer{"c2:1": {err: errors.New("not the leader")}}), "not the leader")
}
