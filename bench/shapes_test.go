// Programs that know only the newest shape of a message read and write kmsg's bytes at all versions.

package main

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/addpartitionstotxn"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletetopics"
	"github.com/kafkawire/kafkawire/fastcodec/api/findcoordinator"
	"github.com/kafkawire/kafkawire/fastcodec/api/leavegroup"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetfetch"
)

// bothShapes is a message of kmsg that has its values in the old fields and in the new ones.
type bothShapes interface {
	SetVersion(int16)
	AppendTo([]byte) []byte
}

func deletionOf(names ...string) bothShapes {
	m := &kmsg.DeleteTopicsRequest{TopicNames: names}
	for _, name := range names {
		m.Topics = append(m.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
	}
	return m
}

func offsetsAsked(group string) bothShapes {
	partitions := []int32{0, 3}
	topics := []kmsg.OffsetFetchRequestGroupTopic{{Topic: "orders", Partitions: partitions}}
	return &kmsg.OffsetFetchRequest{
		Group:  group,
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "orders", Partitions: partitions}},
		Groups: []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1, Topics: topics}},
	}
}

func offsetsFound(offset int64) bothShapes {
	partitions := []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: offset}}
	return &kmsg.OffsetFetchResponse{
		Topics: []kmsg.OffsetFetchResponseTopic{{Topic: "orders", Partitions: []kmsg.OffsetFetchResponseTopicPartition{{Offset: offset}}}},
		Groups: []kmsg.OffsetFetchResponseGroup{{Group: "g", Topics: []kmsg.OffsetFetchResponseGroupTopic{{Topic: "orders", Partitions: partitions}}}},
	}
}

func coordinatorAsked(key string) bothShapes {
	return &kmsg.FindCoordinatorRequest{CoordinatorKey: key, CoordinatorKeys: []string{key}}
}

func coordinatorFound(host string) bothShapes {
	return &kmsg.FindCoordinatorResponse{
		NodeID: 2, Host: host, Port: 9092,
		Coordinators: []kmsg.FindCoordinatorResponseCoordinator{{Key: "g", NodeID: 2, Host: host, Port: 9092}},
	}
}

func memberLeaving(member string) bothShapes {
	return &kmsg.LeaveGroupRequest{Group: "g", MemberID: member, Members: []kmsg.LeaveGroupRequestMember{{MemberID: member}}}
}

func partitionsAdded(id string) bothShapes {
	topics := []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: "orders", Partitions: []int32{3}}}
	return &kmsg.AddPartitionsToTxnRequest{
		TransactionalID: id, ProducerID: 7, ProducerEpoch: 1,
		Topics:       []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "orders", Partitions: []int32{3}}},
		Transactions: []kmsg.AddPartitionsToTxnRequestTransaction{{TransactionalID: id, ProducerID: 7, ProducerEpoch: 1, Topics: topics}},
	}
}

// checkShape parses before at each version up to last, and wants read to return text. After edit, the struct must have the bytes of after.
func checkShape[V, D any, P interface {
	*V
	fastcodec.Message
	BorrowTo(*D)
}, Q interface {
	*D
	fastcodec.Appender
}](t *testing.T, last int16, before, after bothShapes, text string, read func(P) string, edit func(Q)) {
	t.Helper()
	view, data := P(new(V)), Q(new(D))
	for version := range last + 1 {
		before.SetVersion(version)
		after.SetVersion(version)
		if err := view.Parse(before.AppendTo(nil), version); err != nil {
			t.Fatal(err)
		}
		if got := read(view); got != text {
			t.Errorf("%T v%d: read %q, want %q", view, version, got, text)
		}
		view.BorrowTo(data)
		edit(data)
		for _, dst := range [][]byte{nil, make([]byte, 0, 4096)} { // only the second has room for the fast paths
			if got, err := data.AppendTo(dst, version); err != nil || !bytes.Equal(got, after.AppendTo(nil)) {
				t.Errorf("%T v%d: wrote %x, %v; want %x", data, version, got, err, after.AppendTo(nil))
			}
		}
	}
}

func TestNewestShapeServesAllVersions(t *testing.T) {
	checkShape(t, 6, deletionOf("a", "payroll", "b"), deletionOf("a", "b"), "3 payroll",
		func(m *deletetopics.Request) string {
			return fmt.Sprintf("%d %s", m.Topics().Len(), m.Topics().At(1).Topic())
		},
		func(d *deletetopics.RequestData) { d.Topics = slices.Delete(d.Topics, 1, 2) })

	checkShape(t, 9, offsetsAsked("g"), offsetsAsked("tenant.g"), "g -1 orders [0 3]",
		func(m *offsetfetch.Request) string {
			g := m.Groups().At(0)
			topic := g.Topics().At(0)
			return fmt.Sprintf("%s %d %s %v", g.GroupID(), g.MemberEpoch(), topic.Topic(), topic.Partitions().AppendTo(nil))
		},
		func(d *offsetfetch.RequestData) { d.Groups[0].GroupID = []byte("tenant.g") })

	checkShape(t, 9, offsetsFound(5), offsetsFound(7), "orders 5 ",
		func(m *offsetfetch.Response) (text string) {
			for p := range m.Partitions() {
				text += fmt.Sprintf("%s %d ", p.Topic(), p.CommittedOffset())
			}
			return text
		},
		func(d *offsetfetch.ResponseData) { d.Groups[0].Topics[0].Partitions[0].CommittedOffset = 7 })

	checkShape(t, 6, coordinatorAsked("g"), coordinatorAsked("tenant.g"), "g",
		func(m *findcoordinator.Request) string { return string(m.CoordinatorKeys().At(0)) },
		func(d *findcoordinator.RequestData) { d.CoordinatorKeys[0] = []byte("tenant.g") })

	checkShape(t, 6, coordinatorFound("10.0.0.1"), coordinatorFound("proxy"), "2 10.0.0.1:9092",
		func(m *findcoordinator.Response) string {
			c := m.Coordinators().At(0)
			return fmt.Sprintf("%d %s:%d", c.NodeID(), c.Host(), c.Port())
		},
		func(d *findcoordinator.ResponseData) { d.Coordinators[0].Host = []byte("proxy") })

	checkShape(t, 5, memberLeaving("m-1"), memberLeaving("m-2"), "m-1 true",
		func(m *leavegroup.Request) string {
			member := m.Members().At(0)
			return fmt.Sprintf("%s %t", member.MemberID(), member.GroupInstanceID() == nil)
		},
		func(d *leavegroup.RequestData) { d.Members[0].MemberID = []byte("m-2") })

	checkShape(t, 5, partitionsAdded("x"), partitionsAdded("tenant.x"), "x 7 1 orders",
		func(m *addpartitionstotxn.Request) string {
			x := m.Transactions().At(0)
			return fmt.Sprintf("%s %d %d %s", x.TransactionalID(), x.ProducerID(), x.ProducerEpoch(), x.Topics().At(0).Topic())
		},
		func(d *addpartitionstotxn.RequestData) { d.Transactions[0].TransactionalID = []byte("tenant.x") })
}
