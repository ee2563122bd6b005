package main

// The answers of docs/messages.md. Both sides answer from the same model of ordinary Go types,
// and set the fields of their arrays' elements in place.

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/examples/basics"
	"github.com/kafkawire/kafkawire/fastcodec"
)

// resize sets the length of a slice. The elements keep their old values, and so their arrays.
func resize[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }

func answerFromModel(out *output) (ours, theirs handler) {
	var h basics.MetadataHandler
	ours = func(x *exchange) {
		resp, err := h.Answer(x.cluster, x.metadata, exchangeVersion)
		must(err)
		out.answer(resp)
	}
	in, k := kmsg.MetadataRequest{Version: exchangeVersion}, kmsg.NewMetadataResponse()
	listed := map[*basics.Topic]bool{}
	return ours, func(x *exchange) {
		must(in.UnsafeReadFrom(x.metadata))
		c := x.cluster
		k.Version, k.ClusterID = exchangeVersion, &c.ID
		k.Brokers, k.Topics = resize(k.Brokers, len(c.Brokers)), k.Topics[:0]
		for i := range c.Brokers {
			to, b := &k.Brokers[i], &c.Brokers[i]
			to.NodeID, to.Host, to.Port = b.ID, b.Host, b.Port
			k.ControllerID = b.ID
		}
		clear(listed)
		for _, asked := range in.Topics {
			topic := c.Topics[*asked.Topic]
			if listed[topic] {
				continue
			}
			listed[topic] = true
			t := lengthen(&k.Topics)
			t.Default()
			t.Topic, t.IsInternal, t.Partitions = asked.Topic, topic.Internal, resize(t.Partitions, len(topic.Partitions))
			for i := range topic.Partitions {
				p, m := &t.Partitions[i], &topic.Partitions[i]
				p.Partition, p.Leader, p.LeaderEpoch, p.Replicas, p.ISR = int32(i), m.Leader, m.Epoch, m.Replicas, m.ISR
			}
		}
		out.answerKmsg(&k)
	}
}

func answerQuorum(out *output) (ours, theirs handler) {
	var h basics.QuorumHandler
	return func(x *exchange) {
		resp, err := h.Answer(&x.quorum, x.describeQuorum, quorumVersion)
		must(err)
		out.send(fastcodec.AppendResponse(out.buf, &fastcodec.ResponseHeaderData{Key: fastcodec.DescribeQuorum, Version: quorumVersion}, resp))
	}, kmsgAnswerQuorum(out)
}

func answerQuorumDirectly(out *output) (ours, theirs handler) {
	var h basics.DirectQuorumHandler
	return func(x *exchange) {
		resp, err := h.Answer(&x.quorum, x.describeQuorum, quorumVersion)
		must(err)
		out.send(fastcodec.AppendResponse(out.buf, &fastcodec.ResponseHeaderData{Key: fastcodec.DescribeQuorum, Version: quorumVersion}, resp))
	}, kmsgAnswerQuorum(out)
}

// If this function were inlined, the calls in its function literal wouldn't be, which would slow kmsg.
//
//go:noinline
func kmsgAnswerQuorum(out *output) handler {
	in := kmsg.DescribeQuorumRequest{Version: quorumVersion}
	k := kmsg.DescribeQuorumResponse{Version: quorumVersion, ErrorMessage: new(string)}
	return func(x *exchange) {
		must(in.UnsafeReadFrom(x.describeQuorum))
		q := &x.quorum
		k.Topics, k.Nodes = k.Topics[:0], resize(k.Nodes, len(q.Voters))
		for _, asked := range in.Topics {
			t := lengthen(&k.Topics)
			t.Topic, t.Partitions = asked.Topic, t.Partitions[:0]
			for _, partition := range asked.Partitions {
				p := lengthen(&t.Partitions)
				p.Partition, p.ErrorMessage = partition.Partition, k.ErrorMessage
				p.LeaderID, p.LeaderEpoch, p.HighWatermark = q.Leader, q.Epoch, q.HighWatermark
				p.CurrentVoters = setKmsgReplicas(p.CurrentVoters, q.Voters)
				p.Observers = setKmsgReplicas(p.Observers, q.Observers)
			}
		}
		for i := range q.Voters {
			node, voter := &k.Nodes[i], &q.Voters[i]
			node.NodeID, node.Listeners = voter.ID, resize(node.Listeners, len(voter.Listeners))
			for j := range voter.Listeners {
				to, l := &node.Listeners[j], &voter.Listeners[j]
				to.Name, to.Host, to.Port = l.Name, l.Host, l.Port
			}
		}
		out.answerKmsg(&k)
	}
}

type kmsgReplica = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

func setKmsgReplicas(states []kmsgReplica, replicas []basics.Replica) []kmsgReplica {
	states = resize(states, len(replicas))
	for i := range replicas {
		s, r := &states[i], &replicas[i]
		s.ReplicaID, s.ReplicaDirectoryID, s.LogEndOffset = r.ID, r.Directory, r.End
		s.LastFetchTimestamp, s.LastCaughtUpTimestamp = r.LastFetchMs, r.CaughtUpMs
	}
	return states
}
