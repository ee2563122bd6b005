package main

// How relays learn the names of the topics that a load gives by id.

import (
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
)

// namesVersion is a version of Metadata with topic ids that neither a load nor a proxy.Server uses.
const namesVersion = 11

// topicsByID returns all topics of the loads that go by id.
func topicsByID() (topics []metadata.ResponseTopicData) {
	for number := range firstTopics + widestFetch {
		name, id := load{byID: true}.topic(number)
		topics = append(topics, metadata.ResponseTopicData{Topic: name, TopicID: id})
	}
	return topics
}

// introduceTopics asks for Metadata through a relay, as a client does before it uses ids.
func introduceTopics(p *process) {
	h := fastcodec.RequestHeaderData{Key: fastcodec.Metadata, Version: namesVersion}
	frame, err := fastcodec.AppendRequest(nil, &h, &metadata.RequestData{})
	must(err)
	c := newClient(p, 1, false, []burst{{writes: [][]byte{frame}, ids: []int32{h.CorrelationID}}})
	c.send()
	c.wait()
}

// namesByID has the names that the relay with kmsg has seen in Metadata. Its connections share it.
type namesByID struct {
	mu    sync.RWMutex
	names map[[16]byte]string
}

func (n *namesByID) learn(topics []kmsg.MetadataResponseTopic) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.names == nil {
		n.names = map[[16]byte]string{}
	}
	for _, t := range topics {
		n.names[t.TopicID] = strings.Clone(*t.Topic) // it points into the frame
	}
}
