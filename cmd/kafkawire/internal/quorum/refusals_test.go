package quorum

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func TestAddressThatRefusesDescribeClusterIsAskedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, asked := nodes{}, map[string]*atomic.Int64{}
		for address, m := range map[string]member{
			"c1:1": {id: 1, leader: 1, mute: true, elected: time.Second},
			"c2:1": {id: 2, leader: 1, mute: true},
			"c3:1": {id: 3, leader: 1, mute: true, combined: true}, // its refusal follows a wrong endpoint type
		} {
			b, refusals := m.start(), new(atomic.Int64)
			answer := b.Answer
			b.Answer = func(r brokertest.Request) fastcodec.Appender {
				if r.Key() == fastcodec.DescribeCluster {
					refusals.Add(1)
				}
				return answer(r)
			}
			all[address], asked[address] = b, refusals
		}
		c := cluster(all, addresses("c1 c2 c3")...)
		for range 3 { // as with -watch
			s, err := c.Check(t.Context(), nil)
			if err != nil || len(s.Unanswered) > 0 {
				t.Fatalf("%+v, error %v", s, err)
			}
		}
		for address, want := range map[string]int64{"c1:1": 1, "c2:1": 1, "c3:1": 2} {
			if got := asked[address].Load(); got != want {
				t.Errorf("%s got %d DescribeCluster requests, want %d", address, got, want)
			}
		}
	})
}

func TestRememberedRefusalHidesNoFault(t *testing.T) {
	leader, follower := member{id: 1, leader: 1, mute: true}, member{id: 2, leader: 1, mute: true}
	for _, tt := range []struct {
		name  string
		later member
		want  string
	}{
		{"restarted without a leader", member{id: 2, leader: -1, unloaded: true}, "c2:1: no leader since it started"},
		{"formatted again", member{id: 2, leader: 2, voters: []int32{2}, mute: true}, "c2:1: leader 2"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := cluster(nodes{"c1:1": leader.start(), "c2:1": follower.start()}, "c1:1", "c2:1")
			_, err := c.Check(t.Context(), nil)
			checkError(t, "before it is "+tt.name, err, "")
			synctest.Wait()

			c.Options = cluster(nodes{"c1:1": leader.start(), "c2:1": tt.later.start()}).Options
			_, err = c.Check(t.Context(), nil)
			checkError(t, tt.name, err, tt.want)
		})
	}
}

func TestFailureNamesARememberedRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := cluster(nodes{"c2:1": member{id: 2, leader: 1, mute: true}.start()}, "c2:1").Check(t.Context(), nil)
		checkError(t, "only a follower", err, "CLUSTER_AUTHORIZATION_FAILED")
	})
}
