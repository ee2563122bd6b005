package basics

import (
	"runtime"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// answerLarge makes s answer one request of n partitions, which take turns among the topics.
func answerLarge(s *TunedServer, n int, topics ...string) {
	var req describequorum.RequestData
	for i := range n {
		topic := []byte(topics[i%len(topics)])
		if len(topics) > 1 {
			req.Topics = append(req.Topics, describequorum.RequestTopicData{Topic: topic})
		}
		req.AddPartition(topic, 0)
	}
	request := must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.DescribeQuorum}, &req))
	var out fastcodec.Encoder
	defer out.Release()
	check(s.handle(&out, request[fastcodec.SizePrefix:]))
}

func TestSmallRequestsDontKeepTheMemoryOfALargeOne(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // each processor has its own part of a pool
	small := [][]byte{asked(1)[fastcodec.SizePrefix:], {0, 18, 0, 0, 0, 0, 0, 1, 0, 0}}
	for _, topics := range [][]string{{"a"}, {"a", "b"}} {
		s := newServer()
		before := testenv.LiveHeap()
		answerLarge(s, 100_000, topics...)
		var out fastcodec.Encoder
		for range 5 {
			for _, request := range small {
				check(s.handle(&out, request))
				out.Release()
			}
			runtime.GC()
		}
		var after runtime.MemStats
		runtime.ReadMemStats(&after)
		if held := int64(after.HeapAlloc) - before; held > 1e6 {
			t.Errorf("topics %q: %d bytes are held", topics, held)
		}
	}
}
