package encode

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestFindingManyTopicsTakesLinearTime(t *testing.T) {
	const topics = 20000
	var index Topics
	reads := 0
	at := func(i int) ([]byte, fastcodec.UUID) { reads++; return nil, fastcodec.UUID{Lo: uint64(i)} }
	for i := range 2 * topics {
		if got := index.Find(nil, fastcodec.UUID{Lo: uint64(i % topics)}, min(i, topics), at); got != i%topics {
			t.Fatalf("topic %d is at %d", i%topics, got)
		}
	}
	if reads > 10*topics {
		t.Errorf("%d reads for %d topics", reads, topics)
	}
}

func TestMergingManyMessagesOfOneTopicTakesLinearTime(t *testing.T) {
	const topics = 5000
	var index Topics
	reads, bodies := 0, make([]byte, topics)
	at := func(i int) ([]byte, fastcodec.UUID) { reads++; return nil, fastcodec.UUID{Lo: uint64(i)} }
	for i := range topics {
		index.From(bodies[i:])
		index.Find(nil, fastcodec.UUID{Lo: uint64(i)}, i, at)
		index.Due()
	}
	if reads > 80*topics {
		t.Errorf("%d reads for %d topics", reads, topics)
	}
}
