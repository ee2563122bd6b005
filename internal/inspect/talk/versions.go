// The versions that brokers serve.

package talk

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/tap"
)

// served are the versions that a broker serves.
type served struct {
	body    []byte // of the response that said so
	version int16  // of that response
}

// versionsOf returns the first and last version of an API. It parses the stored response at each
// call, which is cheaper than building a map that few connections need.
func (s *served) versionsOf(key fastcodec.APIKey) (versions [2]int16, ok bool) {
	var resp apiversions.Response
	if resp.Parse(s.body, s.version) != nil {
		return versions, false
	}
	for k := range resp.APIKeys().All() {
		if k.APIKey() == key {
			return [2]int16{k.MinVersion(), k.MaxVersion()}, true
		}
	}
	return versions, false
}

// learnVersions notes which versions a broker serves.
func (t *Talk) learnVersions(broker netip.AddrPort, m *tap.Message) {
	if s := t.served[broker]; len(m.Body) > maxVersions || s != nil && bytes.Equal(s.body, m.Body) {
		return
	}
	var resp apiversions.Response
	if resp.Parse(m.Body, m.Version) != nil || resp.APIKeys().Len() < 2 {
		return // the broker has refused the version of the request
	}
	s := &served{body: bytes.Clone(m.Body), version: m.Version}
	if len(t.served) < maxServed {
		t.served[broker] = s
	}
	if _, ok := s.versionsOf(fastcodec.Metadata); ok { // controllers don't serve it
		t.served[netip.AddrPort{}] = s // for brokers of which nothing else is known
	}
}

// kafka4 has the first version that Kafka 4 serves, for each API that clients use and that had
// older versions. Brokers advertise Produce from version 0, but close the connection when they
// get an older one than this.
var kafka4 = map[fastcodec.APIKey]int16{
	fastcodec.Produce: 3, fastcodec.Fetch: 4, fastcodec.ListOffsets: 1, fastcodec.OffsetCommit: 2, fastcodec.OffsetFetch: 1,
	fastcodec.CreateTopics: 2, fastcodec.DeleteTopics: 1, fastcodec.OffsetForLeaderEpoch: 2, fastcodec.DescribeACLs: 1,
	fastcodec.CreateACLs: 1, fastcodec.DeleteACLs: 1, fastcodec.DescribeConfigs: 1, fastcodec.AlterReplicaLogDirs: 1,
	fastcodec.DescribeLogDirs: 1, fastcodec.CreateDelegationToken: 1, fastcodec.RenewDelegationToken: 1,
	fastcodec.ExpireDelegationToken: 1, fastcodec.DescribeDelegationToken: 1,
}

// unserved returns a text if the broker doesn't serve the version of a request, else "".
func (c *conn) unserved(x *Exchange) string {
	if x.Key == fastcodec.APIVersions || c.versions[uint8(x.Key)%maxKeys] == uint8(x.Version+1) {
		return "" // brokers answer the former at any version, and this one has answered the latter
	}
	s := cmp.Or(c.t.served[c.Broker], c.t.served[netip.AddrPort{}])
	first, old := kafka4[x.Key]
	if s == nil {
		if old && x.Version < first {
			return fmt.Sprintf("the capture doesn't tell its versions, but Kafka 4 doesn't serve %v v%d any more, only v%d and later: update the client", x.Key, x.Version, first)
		}
		return ""
	}
	who := "it"
	if s != c.t.served[c.Broker] {
		who = "the capture doesn't tell its versions, but another broker"
	}
	versions, ok := s.versionsOf(x.Key)
	if !ok {
		return fmt.Sprintf("%s doesn't serve %v", who, x.Key)
	}
	if fetch, _ := s.versionsOf(fastcodec.Fetch); x.Key == fastcodec.Produce && fetch[0] >= kafka4[fastcodec.Fetch] {
		versions[0] = max(versions[0], first)
	}
	if versions[0] <= x.Version && x.Version <= versions[1] {
		return ""
	}
	text := fmt.Sprintf("%s doesn't serve %v v%d, only v%d to v%d", who, x.Key, x.Version, versions[0], versions[1])
	if x.Version < versions[0] {
		text += ": update the client"
	}
	return text
}
