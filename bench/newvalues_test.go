package main

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/bench/requests"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

const quorumVersion, quorumTopic = 2, "__cluster_metadata"

// BenchmarkNewValues is a program that keeps only its output buffer: both codecs get new views
// and structs for each message. It counts CPU time, which includes collecting them.
func BenchmarkNewValues(b *testing.B) {
	quorum := describequorum.NewRequestData()
	quorum.AddPartition([]byte(quorumTopic), 0)
	wide := fetch.NewRequestData()
	for i := range 1000 {
		p := wide.AddPartition(fmt.Append(nil, "orders.region-", i/10), fastcodec.UUID{}, int32(i%10))
		p.FetchOffset = int64(i) << 20
	}
	buf := make([]byte, 0, 128<<10)
	for _, row := range []struct {
		name         string
		body         []byte
		allowed      int
		ours, theirs func(buf, body []byte)
	}{
		{"read DescribeQuorum", sample.SmallQuorum().Body, 10, readNewQuorum, kmsgReadNewQuorum},
		{"answer DescribeQuorum", frameOfRequest(b, &quorum, quorumVersion).Body, 10, answerNewQuorum, kmsgAnswerNewQuorum},
		{"answer Fetch 100x10", frameOfRequest(b, &wide, exchangeVersion).Body, 1000, answerNewFetch, kmsgAnswerNewFetch},
	} {
		in := input{name: row.name, bytes: len(row.body), item: "message", items: 1, cpu: true, allowed: row.allowed}
		compare(b, in, withKmsg(func() { row.ours(buf, row.body) }, func() { row.theirs(buf, row.body) }))
	}
	compareNewRequests(b)
}

// compareNewRequests builds each DescribeQuorum request of BenchmarkRequest in a new struct.
func compareNewRequests(b *testing.B) {
	const n = 1024
	api := requests.APIs(n)[0]
	in := input{name: "build varied DescribeQuorum requests", item: "message", items: n, cpu: true, allowed: 10 * n}
	in.bytes = sameRequests(b, &api, kafkawire, requests.AppendNewQuorum)
	compare(b, in, withKmsg(buildAll(requests.AppendNewQuorum, api.Clients), buildAll(api.PlainKmsg, api.Clients)))
}

func readNewQuorum(_, body []byte) {
	var m describequorum.Response
	must(m.Parse(body, quorumVersion))
	sink = sample.ReadQuorum(&m)
}

func kmsgReadNewQuorum(_, body []byte) {
	k := kmsg.NewPtrDescribeQuorumResponse()
	k.Version = quorumVersion
	must(k.ReadFrom(body))
	sink = kmsgQuorum(k)
}

const answerID = 7

// appendAnswer appends a whole frame.
func appendAnswer(buf []byte, resp fastcodec.Appender, version int16) []byte {
	h := fastcodec.ResponseHeaderData{Key: resp.APIKey(), Version: version, CorrelationID: answerID}
	frame, err := fastcodec.AppendResponse(buf, &h, resp)
	must(err)
	return frame
}

func answerNewQuorum(buf, body []byte) {
	var req describequorum.Request
	must(req.Parse(body, quorumVersion))
	resp := describequorum.NewResponseData()
	for p := range req.Partitions() {
		resp.AddPartition(p.Topic(), p.Partition()).LeaderID = 3
	}
	written = appendAnswer(buf, &resp, quorumVersion)
}

// noMessage is Kafka's default for the error messages of DescribeQuorum. kmsg's is null.
var noMessage = new("")

func kmsgAnswerNewQuorum(buf, body []byte) {
	req, resp := kmsg.NewPtrDescribeQuorumRequest(), kmsg.NewPtrDescribeQuorumResponse()
	req.Version, resp.Version, resp.ErrorMessage = quorumVersion, quorumVersion, noMessage
	must(req.ReadFrom(body))
	for i := range req.Topics {
		topic := kmsg.NewDescribeQuorumResponseTopic()
		topic.Topic = req.Topics[i].Topic
		for _, p := range req.Topics[i].Partitions {
			partition := kmsg.NewDescribeQuorumResponseTopicPartition()
			partition.Partition, partition.LeaderID, partition.ErrorMessage = p.Partition, 3, noMessage
			topic.Partitions = append(topic.Partitions, partition)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	written = appendKmsgResponse(buf, answerID, resp)
}

func answerNewFetch(buf, body []byte) {
	var req fetch.Request
	must(req.Parse(body, exchangeVersion))
	resp := fetch.NewResponseData()
	for p := range req.Partitions() {
		partition := resp.AddPartition(p.Topic(), p.TopicID(), p.Partition())
		partition.HighWatermark, partition.Records, partition.AbortedTransactions = p.FetchOffset(), []byte{}, nil
	}
	written = appendAnswer(buf, &resp, exchangeVersion)
}

func kmsgAnswerNewFetch(buf, body []byte) {
	req, resp := kmsg.NewPtrFetchRequest(), kmsg.NewPtrFetchResponse()
	req.Version, resp.Version = exchangeVersion, exchangeVersion
	must(req.ReadFrom(body))
	for i := range req.Topics {
		topic := kmsg.NewFetchResponseTopic()
		topic.Topic = req.Topics[i].Topic
		for j := range req.Topics[i].Partitions {
			p, partition := &req.Topics[i].Partitions[j], kmsg.NewFetchResponseTopicPartition()
			partition.Partition, partition.HighWatermark, partition.RecordBatches = p.Partition, p.FetchOffset, []byte{}
			topic.Partitions = append(topic.Partitions, partition)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	written = appendKmsgResponse(buf, answerID, resp)
}
