package talk_test

import (
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/talk"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

func TestEveryTopicInTheVectorsIsCounted(t *testing.T) {
	vectors, err := sample.Vectors()
	if err != nil {
		t.Fatal(err)
	}
	total := 0
	for _, v := range vectors {
		m, err := layout.For(v.Key, v.Response, v.Version)
		if err != nil {
			continue
		}
		names := map[string]bool{}
		for name := range m.Find(v.Body, layout.EntityTopic) {
			names[string(name[:min(len(name), 249)])] = true
		}
		delete(names, "")
		total += len(names)
		if v.Response { // a flawless one isn't read
			v.Body = append(slices.Clip(v.Body), 0)
		}
		if got := talk.TopicsIn(v.Key, v.Response, v.Version, v.Body); got.Count < len(names) {
			t.Errorf("%s v%d: %d topics, want %d", m.Name(), v.Version, got.Count, len(names))
		}
	}
	if total < 500 {
		t.Errorf("only %d topics", total)
	}
}

// TestKafka4: the first versions that Kafka 4 serves are those that a broker of Kafka 4.4 says.
func TestKafka4(t *testing.T) {
	for _, f := range captures(t)["captures/franz-go.jsonl.gz"] {
		if !f.response() || f.Key != int16(fastcodec.APIVersions) {
			continue
		}
		_, body, err := fastcodec.ParseResponse(f.bytes[fastcodec.SizePrefix:], fastcodec.APIVersions, f.Version)
		var resp apiversions.Response
		if err == nil {
			err = resp.Parse(body, f.Version)
		}
		if err != nil {
			t.Fatal(err)
		}
		for k := range resp.APIKeys().All() {
			if first, ok := talk.Kafka4[k.APIKey()]; ok && k.APIKey() != fastcodec.Produce && k.MinVersion() != first {
				t.Errorf("%v: the broker serves v%d and later, not v%d", k.APIKey(), k.MinVersion(), first)
			}
		}
		return
	}
	t.Fatal("no ApiVersions response")
}
