package main

// The answers of docs/messages.md. Both sides fill a reused struct from the same model of ordinary Go types.

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/examples/basics"
	"github.com/kafkawire/kafkawire/fastcodec"
)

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
		k.Brokers, k.Topics = k.Brokers[:0], k.Topics[:0]
		for _, b := range c.Brokers {
			k.Brokers = append(k.Brokers, kmsg.MetadataResponseBroker{NodeID: b.ID, Host: b.Host, Port: b.Port})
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
			t.Topic, t.IsInternal, t.Partitions = asked.Topic, topic.Internal, t.Partitions[:0]
			for i, m := range topic.Partitions {
				p := lengthen(&t.Partitions)
				p.Partition, p.Leader, p.LeaderEpoch, p.Replicas, p.ISR = int32(i), m.Leader, m.Epoch, m.Replicas, m.ISR
			}
		}
		out.answerKmsg(&k)
	}
}

func answerQuorum(out *output) (ours, theirs handler) {
	var h basics.QuorumHandler
	ours = func(x *exchange) {
		resp, err := h.Answer(&x.quorum, x.describeQuorum, quorumVersion)
		must(err)
		out.send(fastcodec.AppendResponse(out.buf, &fastcodec.ResponseHeaderData{Key: fastcodec.DescribeQuorum, Version: quorumVersion}, resp))
	}
	in := kmsg.DescribeQuorumRequest{Version: quorumVersion}
	k := kmsg.DescribeQuorumResponse{Version: quorumVersion, ErrorMessage: new(string)}
	return ours, func(x *exchange) {
		must(in.UnsafeReadFrom(x.describeQuorum))
		q := &x.quorum
		k.Topics, k.Nodes = k.Topics[:0], k.Nodes[:0]
		for _, asked := range in.Topics {
			t := lengthen(&k.Topics)
			t.Topic, t.Partitions = asked.Topic, t.Partitions[:0]
			for _, partition := range asked.Partitions {
				p := lengthen(&t.Partitions)
				p.Partition, p.ErrorMessage = partition.Partition, k.ErrorMessage
				p.LeaderID, p.LeaderEpoch, p.HighWatermark = q.Leader, q.Epoch, q.HighWatermark
				p.CurrentVoters = appendKmsgReplicas(p.CurrentVoters[:0], q.Voters)
				p.Observers = appendKmsgReplicas(p.Observers[:0], q.Observers)
			}
		}
		for _, voter := range q.Voters {
			node := lengthen(&k.Nodes)
			node.NodeID, node.Listeners = voter.ID, node.Listeners[:0]
			for _, l := range voter.Listeners {
				node.Listeners = append(node.Listeners, kmsg.DescribeQuorumResponseNodeListener{Name: l.Name, Host: l.Host, Port: l.Port})
			}
		}
		out.answerKmsg(&k)
	}
}

type kmsgReplica = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

func appendKmsgReplicas(states []kmsgReplica, replicas []basics.Replica) []kmsgReplica {
	for _, r := range replicas {
		states = append(states, kmsgReplica{
			ReplicaID: r.ID, ReplicaDirectoryID: r.Directory, LogEndOffset: r.End, LastFetchTimestamp: r.LastFetchMs, LastCaughtUpTimestamp: r.CaughtUpMs,
		})
	}
	return states
}
