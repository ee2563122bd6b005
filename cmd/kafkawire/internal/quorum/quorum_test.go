package quorum

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describecluster"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

type (
	partition = describequorum.ResponsePartitionData
	nodes     = map[string]*brokertest.Broker
)

// clock is the leader's time, which is far from the local one.
func clock() int64 { return time.Now().Add(-1000 * time.Hour).UnixMilli() }

// node answers as leader 1 of healthy voters and observer 9, after an edit.
func node(voters int32, edit func(*partition)) *brokertest.Broker {
	return &brokertest.Broker{Answer: func(r brokertest.Request) fastcodec.Appender {
		if r.Key() == fastcodec.DescribeCluster {
			return &describecluster.ResponseData{EndpointType: fastcodec.EndpointController, ControllerID: 1, Brokers: []describecluster.ResponseBrokerData{
				{Host: []byte("dead"), Port: 1}, {Host: []byte("silent"), Port: 1}, {BrokerID: 1, Host: []byte("::1"), Port: 1},
			}}
		}
		replica := func(id int32) describequorum.ResponseReplicaStateData {
			at := clock() - 100*int64(id-1)
			return describequorum.ResponseReplicaStateData{ReplicaID: id, LogEndOffset: 100, LastFetchTimestamp: at, LastCaughtUpTimestamp: at}
		}
		resp := describequorum.NewResponseData()
		p := resp.AddPartition([]byte("__cluster_metadata"), 0)
		p.LeaderID, p.HighWatermark, p.Observers = 1, 100, append(p.Observers, replica(9))
		for id := range voters {
			p.CurrentVoters = append(p.CurrentVoters, replica(id+1))
		}
		if edit != nil {
			edit(p)
		}
		return &resp
	}}
}

func cluster(all nodes, bootstrap ...string) *Cluster {
	all["silent:1"] = &brokertest.Broker{Answer: func(brokertest.Request) fastcodec.Appender { return nil }}
	return &Cluster{Addresses: bootstrap, Timeout: 5 * time.Second, MaxAge: FetchTimeout, Options: client.Options{
		DialFunc: func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == "frozen:1" { // the kernel still accepts connections
				conn, _ := net.Pipe()
				return conn, nil
			}
			if all[address] == nil {
				return nil, errors.New("connection refused")
			}
			return all[address].Pipe(ctx, network, address)
		},
	}}
}

func checkError(t *testing.T, name string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: error %v, want %q", name, err, want)
	}
}

func TestCheckSaysYesOnlyWithAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var start int64
		behind := func(p *partition) { p.CurrentVoters[2].LastCaughtUpTimestamp = clock() - 2000 }
		old := node(3, nil)
		old.Highest = map[fastcodec.APIKey]int16{fastcodec.DescribeQuorum: 0}
		const no = "no majority"
		for _, tt := range []struct {
			name    string
			leader  *brokertest.Broker
			without []int32
			want    string
		}{
			{"healthy", node(3, nil), nil, ""},
			{"without the leader", node(3, nil), []int32{1}, ""},
			{"without two", node(3, nil), []int32{1, 2}, "1 of 3 voters caught up without node 1 and 2"},
			{"without an observer", node(1, nil), []int32{9}, ""},
			{"without a stranger", node(3, nil), []int32{7}, "neither"},
			{"without the only voter", node(1, nil), []int32{1}, no},
			{"half of two", node(2, nil), []int32{2}, no},
			{"half of four", node(4, behind), []int32{2}, no},
			{"three of five", node(5, behind), []int32{2}, ""},
			{"without the one behind", node(3, behind), []int32{3}, ""},
			{"another one is behind", node(3, behind), []int32{2}, no},
			{"another one has just stopped", node(3, func(p *partition) {
				p.CurrentVoters[2].LastFetchTimestamp, p.CurrentVoters[2].LastCaughtUpTimestamp = start, start
			}), []int32{2}, no},
			{"never caught up", node(2, func(p *partition) { p.CurrentVoters[1].LastCaughtUpTimestamp = -1 }), nil, no},
			{"never fetched", node(2, func(p *partition) { p.CurrentVoters[1].LastFetchTimestamp = -1 }), nil, no},
			{"the leader has no last fetch", node(3, func(p *partition) { p.CurrentVoters[0].LastFetchTimestamp = -1 }), []int32{2}, ""},
			{"the leader's last fetch is after its time", node(3, func(p *partition) { p.CurrentVoters[0].LastFetchTimestamp++ }), []int32{2}, ""},
			{"neither has a last fetch", node(3, func(p *partition) {
				p.CurrentVoters[0].LastFetchTimestamp, p.CurrentVoters[2].LastFetchTimestamp = -1, -1
			}), []int32{2}, no},
			{"the leader has no last fetch, and another one is behind", node(3, func(p *partition) {
				p.CurrentVoters[0].LastFetchTimestamp = -1
				behind(p)
			}), []int32{2}, no},
			{"unknown offset", node(2, func(p *partition) { p.CurrentVoters[1].LogEndOffset = -1 }), nil, no},
			{"clock set back", node(2, func(p *partition) { p.CurrentVoters[1].LastCaughtUpTimestamp += 60000 }), nil, no},
			{"one node twice", node(3, func(p *partition) { p.CurrentVoters[2].ReplicaID = 2 }), []int32{1}, no},
			{"leader is an observer", node(3, func(p *partition) {
				p.Observers, p.CurrentVoters = p.CurrentVoters[:1], p.CurrentVoters[1:]
			}), []int32{1}, ""},
			{"the leader's former disk is a voter", node(3, func(p *partition) {
				p.Observers[0] = p.CurrentVoters[0]
				p.CurrentVoters[0].ReplicaDirectoryID.Lo = 7
				p.CurrentVoters[0].LastFetchTimestamp, p.CurrentVoters[0].LastCaughtUpTimestamp = start-1, start-1
			}), []int32{3}, no},
			{"two disks of a stopped node", node(3, func(p *partition) {
				for i := range int64(2) {
					r := &p.CurrentVoters[1+i]
					r.ReplicaID, r.ReplicaDirectoryID.Lo, r.LastCaughtUpTimestamp = 2, uint64(1+i), start-10+i
				}
			}), nil, no},
			{"leader has no row", node(3, func(p *partition) { p.LeaderID = 7 }), nil, "unknown"},
			{"no high watermark", node(3, func(p *partition) { p.HighWatermark = -1 }), nil, "unknown"},
			{"no voters", node(0, nil), nil, "unknown"},
			{"version 0", old, nil, "no timestamps, which need DescribeQuorum v1"},
			{"newest version without times", node(1, func(p *partition) { p.CurrentVoters[0].LastCaughtUpTimestamp = -1 }), nil, "has fields for them"},
			{"leaders keep changing", node(3, func(p *partition) { p.LeaderEpoch = int32(clock() - start) }), nil, "no majority confirmed"},
		} {
			start = clock()
			_, err := cluster(nodes{"a:1": tt.leader}, "a:1").Check(t.Context(), tt.without)
			checkError(t, tt.name, err, tt.want)
		}
	})
}

func TestCheckDecidesWithinItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		var start int64
		at := func(p *partition, leader, follower int64) {
			for i, at := range []int64{leader, follower} {
				p.CurrentVoters[i].LastFetchTimestamp, p.CurrentVoters[i].LastCaughtUpTimestamp = at, at
			}
		}
		constant := func(p *partition) { at(p, 9000, 7500) }
		trailing := func(p *partition) { at(p, clock(), clock()-1500) }
		idle := func(p *partition) { at(p, clock(), clock()-(clock()-start)%500) }
		stopped := func(p *partition) { at(p, clock(), start) }
		slow := func(*partition) { time.Sleep(600 * ms) }
		resigns := func(p *partition) {
			if clock() > start {
				*p = partition{ErrorCode: fastcodec.CodeNotLeaderOrFollower}
			}
		}
		for _, tt := range []struct {
			name            string
			edit            func(*partition)
			timeout, within time.Duration
			want            string
		}{
			{"always the same response", constant, 1000 * ms, 1000 * ms, "no majority confirmed"},
			{"follower trails the leader", trailing, 1000 * ms, 100 * ms, ""},
			{"idle", idle, 1000 * ms, 500 * ms, ""},
			{"idle, no time for a fetch", idle, 300 * ms, 300 * ms, "within the timeout of 300ms"},
			{"no time for a second response", slow, 1000 * ms, 1000 * ms, "within the timeout of 1s"},
			{"just stopped", stopped, 10000 * ms, 2000 * ms, "no majority"},
			{"just stopped, short timeout", stopped, 1000 * ms, 1000 * ms, "no majority confirmed"},
			{"leader resigns", resigns, 1000 * ms, 1000 * ms, "no leader answered"},
		} {
			c, begun := cluster(nodes{"a:1": node(2, tt.edit)}, "a:1"), time.Now()
			start, c.Timeout = clock(), tt.timeout
			_, err := c.Check(t.Context(), nil)
			checkError(t, tt.name, err, tt.want)
			if took := time.Since(begun); took > tt.within {
				t.Errorf("%s: took %v, want at most %v", tt.name, took, tt.within)
			}
		}
	})
}

func TestLeaderIsDialedWithOnePairOfBrackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for host, dialed := range map[string]string{"[::1]": "[::1]:1", "::1": "[::1]:1", "[b]": "[b]:1"} {
			follower := &brokertest.Broker{Answer: func(r brokertest.Request) fastcodec.Appender {
				if r.Key() != fastcodec.DescribeCluster {
					return &describequorum.ResponseData{ErrorCode: fastcodec.CodeNotLeaderOrFollower}
				}
				leader := []describecluster.ResponseBrokerData{{BrokerID: 1, Host: []byte(host), Port: 1}}
				return &describecluster.ResponseData{EndpointType: fastcodec.EndpointController, ControllerID: 1, Brokers: leader}
			}}
			s, err := cluster(nodes{"a:1": follower, dialed: node(3, nil)}, "a:1").Describe(t.Context())
			if err != nil || s.Source != dialed {
				t.Errorf("host %s: got %+v, %v; want the answer of %s", host, s, err, dialed)
			}
		}
	})
}

func TestDescribeFindsTheLeaderOrSaysWhyNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var start atomic.Pointer[time.Time] // the mocks of an earlier row may still be answering
		leadsAfter := func(d time.Duration) *brokertest.Broker {
			return node(3, func(p *partition) {
				if time.Since(*start.Load()) < d {
					*p = partition{ErrorCode: fastcodec.CodeNotLeaderOrFollower}
				}
			})
		}
		follower, oldFollower := leadsAfter(time.Hour), leadsAfter(time.Hour)
		oldFollower.Highest = map[fastcodec.APIKey]int16{fastcodec.DescribeCluster: -1}
		denies := node(3, func(p *partition) { p.ErrorCode = fastcodec.CodeClusterAuthorizationFailed })
		zooKeeper := &brokertest.Broker{Highest: map[fastcodec.APIKey]int16{fastcodec.DescribeQuorum: -1, fastcodec.DescribeCluster: -1}}
		for _, tt := range []struct {
			name    string
			cluster *Cluster
			took    time.Duration
			want    string
		}{
			{"dead addresses first", cluster(nodes{"a:1": leadsAfter(0)}, "frozen:1", "dead:1", "a:1"), 1250 * time.Millisecond, ""},
			{"at a follower", cluster(nodes{"a:1": follower, "[::1]:1": leadsAfter(0)}, "a:1"), 0, ""},
			{"election", cluster(nodes{"a:1": follower, "[::1]:1": leadsAfter(time.Second)}, "a:1"), time.Second, ""},
			{"controller without a leader", cluster(nodes{"a:1": follower}, "a:1"), 5 * time.Second, "no majority or its leader can't be reached: a:1: not the leader"},
			{"broker without a leader", cluster(nodes{}, "silent:1"), 5 * time.Second, "no majority"},
			{"old follower", cluster(nodes{"a:1": oldFollower}, "a:1"), 5 * time.Second, "list all in -bootstrap"},
			{"nobody there", cluster(nodes{}, "dead:1"), 0, "connection refused"},
			{"not authorized", cluster(nodes{"a:1": denies}, "a:1"), 0, "CLUSTER_AUTHORIZATION_FAILED"},
			{"ZooKeeper", cluster(nodes{"a:1": zooKeeper}, "a:1"), 0, "may not use KRaft"},
		} {
			start.Store(new(time.Now()))
			s, err := tt.cluster.Describe(t.Context())
			checkError(t, tt.name, err, tt.want)
			if took := time.Since(*start.Load()); took != tt.took || err == nil && s.LeaderID != 1 {
				t.Errorf("%s: %+v after %v, want %v", tt.name, s, took, tt.took)
			}
		}
	})
}
