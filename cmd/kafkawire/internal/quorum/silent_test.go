package quorum

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func addresses(hosts string) []string {
	return strings.Fields(strings.ReplaceAll(hosts+" ", " ", ":1 "))
}

func TestCheckFailsIfTheQuorumIsTooSmallForTheSilentAddresses(t *testing.T) {
	type members = map[string]member
	c1, c2, broker := member{id: 1, leader: 1}, member{id: 2, leader: 1}, member{leader: 1}
	five := member{id: 1, leader: 1, voters: []int32{1, 2, 3, 4, 5}}
	alone := member{id: 3, leader: 3, voters: []int32{3}}
	itsBroker := member{leader: 3, voters: []int32{3}}
	observedBy := func(id int32) member { return member{id: 3, leader: 3, voters: []int32{3}, observer: id} }
	for _, tt := range []struct {
		name, given string
		members     members
		without     []int32
		want        string
	}{
		{"formatted again", "c1 c2 c3", members{"c3": alone}, nil, "c3:1 reports 1 node, but 2 of the 3 listed addresses gave no answer"},
		{"the cause is named", "c1 c2 c3", members{"c3": alone}, nil, "connection refused"},
		{"the others are frozen", "frozen silent c3", members{"c3": alone}, nil, "2 of the 3"},
		{"one other is listed", "c2 c3", members{"c3": alone}, nil, "1 of the 2"},
		{"it is listed three times", "c3 c1 c3 c2 C3", members{"c3": alone, "C3": alone}, nil, "2 of the 3"},
		{"it has two names", "c1 c2 c3 x", members{"c3": alone, "x": alone}, nil, "2 of the 4"},
		{"brokers are listed too", "c1 c2 c3 b1 b2 b3", members{"c3": alone, "b3": itsBroker}, nil, "4 of the 6"},
		{"only brokers are listed", "b1 b2 b3", members{"b3": itsBroker}, nil, "2 of the 3"},
		{"it has an observer", "c1 c2 c3", members{"c3": observedBy(9)}, nil, "reports 2 nodes"},
		{"without that observer", "c1 c2 c3", members{"c3": observedBy(9)}, []int32{9}, "reports 2 nodes"},
		{"its former disk is an observer", "c2 c3", members{"c3": observedBy(3)}, nil, "reports 1 node"},

		{"a killed follower", "c1 c2 c3", members{"c1": c1, "c2": c2}, nil, ""},
		{"without the killed follower", "c1 c2 c3", members{"c1": c1, "c2": c2}, []int32{3}, ""},
		{"a killed follower, listed twice", "c1 c2 c3 c3", members{"c1": c1, "c2": c2}, nil, ""},
		{"a killed follower, and brokers", "c1 c2 c3 b1 b2 b3", members{"c1": c1, "c2": c2, "b1": broker, "b2": broker}, nil, ""},
		{"only the leader can be reached", "c1 c2 c3 c4 c5", members{"c1": five}, nil, ""},
		{"one voter and its stopped broker", "c3 b", members{"c3": observedBy(9)}, nil, ""},
		{"one voter and a gateway", "c3 b", members{"c3": alone, "b": {gateway: true}}, nil, ""},
		{"fewer than half are silent", "c3 b3 old", members{"c3": alone, "b3": itsBroker}, nil, ""},
	} {
		run := func(t *testing.T) {
			all := nodes{}
			for name, m := range tt.members {
				all[name+":1"] = m.start()
			}
			c := cluster(all, addresses(tt.given)...)
			_, err := c.Check(t.Context(), tt.without)
			checkError(t, tt.name, err, tt.want)

			s, err := c.Describe(t.Context())
			if err != nil {
				t.Fatalf("%s: %v", tt.name, err)
			}
			_, err = s.Judge(tt.without)
			checkError(t, tt.name+", from one response", err, tt.want)
		}
		t.Run(tt.name, func(t *testing.T) { synctest.Test(t, run) })
	}
}

func TestControllersThatRefuseTheLoginAreSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := func(m member, password string) *brokertest.Broker {
			b := m.start()
			b.Mechanism, b.Token = "PLAIN", brokertest.Accept("\x00u\x00"+password)
			return b
		}
		c := cluster(nodes{
			"c1:1": start(member{id: 1, leader: 1}, "other"),
			"c2:1": start(member{id: 2, leader: 1}, "other"),
			"c3:1": start(member{id: 3, leader: 3, voters: []int32{3}}, "p"),
		}, addresses("c1 c2 c3")...)
		c.Options.SASL = client.Plain("u", "p")
		_, err := c.Check(t.Context(), nil)
		checkError(t, "refused login", err, "SASL_AUTHENTICATION_FAILED")
	})
}

func TestCheckWaitsForSilentAddressesThatItNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late := member{leader: 3, voters: []int32{3}, lag: 3 * time.Second}
		c := cluster(nodes{"c3:1": member{id: 3, leader: 3, voters: []int32{3}}.start(), "b:1": late.start()}, "c3:1", "b:1")
		c.Timeout = 10 * time.Second
		_, err := c.Check(t.Context(), nil)
		checkError(t, "a late broker", err, "")
		time.Sleep(time.Hour) // until it has answered
	})
}
