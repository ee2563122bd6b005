package all_test

import (
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/all"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// A request of any version, with all fields set, goes out at that version or a later one, and
// with the same topics.
func TestClientKeepsTheTopicsOfEveryRequest(t *testing.T) {
	topics := func(key fastcodec.APIKey, version int16, body []byte) (names []string) {
		m, _ := layout.For(key, false, version)
		for name := range m.Names(body) {
			if name.Entity == layout.EntityTopic && name.Match == layout.MatchExact {
				names = append(names, name.String())
			}
		}
		return names
	}
	var sent int16
	var got []string
	b := brokertest.Broker{Token: func(string) (string, error) { return "", nil }, Answer: func(r brokertest.Request) fastcodec.Appender {
		sent, got = r.Version(), topics(r.Key(), r.Version(), r.Body)
		return new(fastcodec.Raw)
	}}
	conn, err := client.Dial(t.Context(), "broker:9092", client.Options{DialFunc: b.Pipe})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	messages, err := kafkas()
	if err != nil {
		t.Fatal(err)
	}
	checked := 0
	for _, m := range messages {
		key, _ := m.Layout.Key()
		if m.Layout.Name() != key.String()+"Request" {
			continue
		}
		full, c := m.Naive.Full(), all.Request(key)
		body := m.Naive.Write(&full, nil)
		if err := c.View.Parse(body, m.Version); err != nil {
			t.Fatal(err)
		}
		c.Copy()
		sent, got = m.Version, nil // for the APIs that the Broker answers itself
		err := conn.Do(t.Context(), c.Data, nil)
		if want := topics(key, m.Version, body); err != nil || sent < m.Version && !key.LatestUnstable() || !slices.Equal(got, want) {
			t.Errorf("%v: sent v%d with %v, want %v; error %v", m, sent, got, want, err)
		}
		checked += len(got)
	}
	if checked == 0 {
		t.Error("no request has topics")
	}
}
