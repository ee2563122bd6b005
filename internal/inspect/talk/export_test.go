package talk

import (
	"bufio"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// ReadPackets reads a capture that consists of one file.
func (t *Talk) ReadPackets(r *bufio.Reader) error {
	defer t.Close()
	return t.AddPackets(r)
}

// MaxConns is how many connections are followed at a time.
const MaxConns = maxConns

// Fill makes a Talk believe that it holds all that it may.
func (t *Talk) Fill() { t.held = maxHeld + 1 }

var Kafka4 = kafka4

// TopicsIn returns the topics that are reported for a body.
func TopicsIn(key fastcodec.APIKey, response bool, version int16, data []byte) Topics {
	b := body{names: new(fastcodec.TopicNames)}
	b.read(key, response, version, data, 0)
	return b.topics
}
