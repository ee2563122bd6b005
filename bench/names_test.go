package main

import (
	"fmt"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

// BenchmarkNames finds all names in bodies, beside checking them. All rows but Recorded repeat
// one frame.
func BenchmarkNames(b *testing.B) {
	names := func(m *layout.Message, body []byte) (err error) {
		for _, err = range m.Names(body) {
		}
		return err
	}
	recorded, err := sample.Recorded()
	if err != nil {
		b.Fatal(err)
	}
	besideCheck(b, "Recorded", names, recorded...)
	besideCheck(b, "Produce", names, produceOfTopics(b, 9, 1))
	besideCheck(b, "Produce20", names, produceOfTopics(b, 9, 20))
	besideCheck(b, "Fetch100x3", names, fetchOfTopics(b, 100, 3))
	besideCheck(b, "Metadata1000x1", names, sample.Metadata("Metadata 1000x1", 6, 1000, 1, 3))
	besideCheck(b, "Metadata100x10", names, sample.Metadata100x10())
	besideCheck(b, "MetadataRequest100", names, metadataOfTopics(b, 100, 1))
	besideCheck(b, "MetadataRequest100Uneven", names, metadataOfTopics(b, 100, 7))
}

// BenchmarkTopicIDs finds the topic ids in Produce requests, beside checking them.
func BenchmarkTopicIDs(b *testing.B) {
	ids := func(m *layout.Message, body []byte) (err error) {
		for _, err = range m.Find(body, layout.EntityTopicID) {
		}
		return err
	}
	besideCheck(b, "Produce", ids, produceOfTopics(b, 13, 1))
	besideCheck(b, "Produce20", ids, produceOfTopics(b, 13, 20))
}

// besideCheck times read and Check on the same frames, and reports the time per frame.
func besideCheck(b *testing.B, input string, read func(*layout.Message, []byte) error, frames ...sample.Frame) {
	var messages []*layout.Message
	size := 0
	for _, f := range frames {
		m, err := layout.For(f.Key, f.Response, f.Version)
		if err == nil {
			err = read(m, f.Body)
		}
		if err != nil {
			b.Fatal(err)
		}
		messages, size = append(messages, m), size+len(f.Body)
	}
	run := func(codec string, read func(*layout.Message, []byte) error) {
		b.Run("input="+input+"/codec="+codec, func(b *testing.B) {
			b.SetBytes(int64(size))
			b.ReportAllocs()
			for b.Loop() {
				for i, m := range messages {
					if err := read(m, frames[i].Body); err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N)/float64(len(frames)), "ns/frame")
		})
	}
	run("kafkawire", read)
	run("Check", func(m *layout.Message, body []byte) error {
		_, err := m.Check(body)
		return err
	})
}

func produceOfTopics(b *testing.B, version int16, topics int) sample.Frame {
	req := produce.NewRequestData()
	for i := range topics {
		req.AddPartition(fmt.Append(nil, "orders-", i), fastcodec.UUID{Hi: 1, Lo: uint64(i)}, 0).Records = make([]byte, 200+i)
	}
	return frameOfRequest(b, &req, version)
}

func fetchOfTopics(b *testing.B, topics, partitions int) sample.Frame {
	req := fetch.NewRequestData()
	for i := range topics * partitions {
		req.AddPartition(nil, fastcodec.UUID{Hi: 1, Lo: uint64(i / partitions)}, int32(i%partitions))
	}
	return frameOfRequest(b, &req, 17)
}

// metadataOfTopics returns a request whose names have the given number of different lengths.
func metadataOfTopics(b *testing.B, topics, lengths int) sample.Frame {
	req := metadata.NewRequestData()
	for i := range topics {
		req.Topics = append(req.Topics, metadata.RequestTopicData{Topic: fmt.Appendf(nil, "orders-%0*d", 3+i%lengths, i)})
	}
	return frameOfRequest(b, &req, 12)
}

func frameOfRequest(b *testing.B, req fastcodec.Appender, version int16) sample.Frame {
	body, err := req.AppendTo(nil, version)
	if err != nil {
		b.Fatal(err)
	}
	return sample.Frame{Key: req.APIKey(), Version: version, Body: body}
}
