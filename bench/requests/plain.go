package requests

import "github.com/twmb/franz-go/pkg/kmsg"

// Plain kmsg makes new structs from its constructors, and writes them with a RequestFormatter.

func plainQuorum(dst []byte, c *Client) []byte {
	return c.formatter.AppendRequest(dst, newKmsgQuorum(c), c.correlationID)
}

func newKmsgQuorum(c *Client) *kmsg.DescribeQuorumRequest {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Version = quorumVersion
	for i := range c.quorums {
		t := kmsg.NewDescribeQuorumRequestTopic()
		t.Topic = c.quorums[i].Name
		for _, from := range c.quorums[i].Partitions {
			p := kmsg.NewDescribeQuorumRequestTopicPartition()
			p.Partition = from.ID
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}

func plainProduce(dst []byte, c *Client) []byte {
	return c.formatter.AppendRequest(dst, newKmsgProduce(c), c.correlationID)
}

func newKmsgProduce(c *Client) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = produceVersion, allReplicas, timeoutMs
	for i := range c.batches {
		t := kmsg.NewProduceRequestTopic()
		t.Topic, t.TopicID = c.batches[i].Name, c.batches[i].ID
		for _, from := range c.batches[i].Partitions {
			p := kmsg.NewProduceRequestTopicPartition()
			p.Partition, p.Records = from.Partition, from.Records
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}

func plainFetch(dst []byte, c *Client) []byte {
	req := kmsg.NewPtrFetchRequest()
	req.Version = fetchVersion
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = maxWaitMs, minBytes, maxBytes
	req.SessionID, req.SessionEpoch, req.Rack = c.session, c.epoch, c.rack
	for i := range c.positions {
		t := kmsg.NewFetchRequestTopic()
		t.Topic, t.TopicID = c.positions[i].Name, c.positions[i].ID
		for _, from := range c.positions[i].Partitions {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition, p.CurrentLeaderEpoch = from.Partition, from.Epoch
			p.FetchOffset, p.PartitionMaxBytes = from.Offset, from.MaxBytes
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	return c.formatter.AppendRequest(dst, req, c.correlationID)
}

func plainHeartbeat(dst []byte, c *Client) []byte {
	return c.formatter.AppendRequest(dst, newKmsgHeartbeat(c), c.correlationID)
}

func newKmsgHeartbeat(c *Client) *kmsg.HeartbeatRequest {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Version = heartbeatVersion
	req.Group, req.Generation, req.MemberID = c.group, c.generation, c.member
	return req
}
