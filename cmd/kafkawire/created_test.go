package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// creations lists the topics of CreateTopics responses. Only the topic "denied" is a failure.
var creations = []struct {
	topics   []string
	failures int
}{
	{[]string{"created"}, 0},
	{[]string{"created", "created-too"}, 0},
	{[]string{"denied"}, 1},
	{[]string{"created", "denied"}, 1},
	{[]string{"denied", "created"}, 1},
}

// creationBody returns a CreateTopics response for a user who may not describe configs (KIP-525).
func creationBody(version int, topics []string) string {
	const unauthorized = "\x00\x1d"
	body := fmt.Sprintf("\x00\x00\x00\x00%c", len(topics)+1)
	for _, name := range topics {
		body += fmt.Sprintf("%c%s", len(name)+1, name)
		if version >= 7 {
			body += fmt.Sprintf("%16s", name) // the id
		}
		code, tags := "\x00\x00", "\x01\x00\x02"+unauthorized
		if name == "denied" {
			code, tags = unauthorized, "\x00"
		}
		body += code + "\x00\xff\xff\xff\xff\xff\xff\x01" + tags
	}
	return body + "\x00"
}

func TestAskTakesWithheldConfigsForNoFailure(t *testing.T) {
	for _, c := range creations {
		b := brokertest.Broker{Answer: func(r brokertest.Request) fastcodec.Appender {
			return new(fastcodec.Raw(creationBody(int(r.Version()), c.topics)))
		}}
		address := brokertest.Listen(t, b.Serve)
		for _, version := range []string{"5", "6", "7"} {
			code, stdout, stderr := kafkawire("", "ask", "-bootstrap", address, "-version", version, "-json", "CreateTopics", `{"topics":[{"name":"t"}]}`)
			if code != c.failures || strings.Contains(stderr, `"created`) ||
				strings.Count(stderr, `topic "denied": TOPIC_AUTHORIZATION_FAILED`) != c.failures {
				t.Errorf("v%s, %v: exit code %d, want %d\n%s", version, c.topics, code, c.failures, stderr)
			}
			if strings.Count(stdout, `"topicConfigErrorCode":29`) != len(c.topics)-c.failures {
				t.Errorf("v%s, %v: the response doesn't show each code:\n%s", version, c.topics, stdout)
			}
		}
	}
}

func TestTalkTakesWithheldConfigsForNoFailure(t *testing.T) {
	at := time.Unix(1.8e9, 0)
	for _, c := range creations {
		for version := 5; version <= 7; version++ {
			var capture talktest.Capture
			x := capture.Dial(at, "10.0.0.1:40000", "10.0.0.9:9092")
			x.Say(at, false, frameOf(fmt.Sprintf("\x00\x13\x00%c\x00\x00\x00\x01\x00\x03app\x00\x01\x00\x00\x75\x30\x00\x00", version)))
			x.Say(at, true, frameOf("\x00\x00\x00\x01\x00"+creationBody(version, c.topics)))
			_, text, _ := kafkawire(pcap(t, &capture), "talk", "-")
			if strings.Count(text, "\n!") != c.failures || strings.Contains(text, "TOPIC_AUTHORIZATION_FAILED") != (c.failures > 0) {
				t.Errorf("v%d, %v: want %d failures in\n%s", version, c.topics, c.failures, text)
			}
			_, objects, _ := kafkawire(pcap(t, &capture), "talk", "-json", "-")
			if exchange, _, _ := strings.Cut(objects, "\n"); strings.Count(exchange, `"places":["denied"]`) != c.failures {
				t.Errorf("v%d, %v: want %d failures in\n%s", version, c.topics, c.failures, exchange)
			}
		}
	}
}
