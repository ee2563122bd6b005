package cluster

import (
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// The schemas mark an address, but don't say whether it is a broker's or a controller's. So this
// test fails for a new response with an address, until somebody has decided.
func TestEveryResponseWithAnAddressIsKnown(t *testing.T) {
	onlyBrokers := []fastcodec.APIKey{
		fastcodec.Produce, fastcodec.Fetch, fastcodec.Metadata, fastcodec.FindCoordinator,
		fastcodec.ShareFetch, fastcodec.ShareAcknowledge,
	}
	notOffered := []fastcodec.APIKey{ // only controllers send them
		fastcodec.Vote, fastcodec.BeginQuorumEpoch, fastcodec.EndQuorumEpoch, fastcodec.FetchSnapshot, fastcodec.UpdateRaftVoter,
	}
	for key := range fastcodec.APIKeys() {
		m, err := schema.ByName(key.String() + "Response")
		if err != nil {
			t.Fatal(err)
		}
		hasHost := false
		for _, s := range slices.Concat(m.Structs, []*schema.Struct{m.Root}) {
			for _, f := range s.Fields {
				hasHost = hasHost || f.Endpoint == schema.EndpointHost
			}
		}
		listed := slices.Contains(onlyBrokers, key) || slices.Contains(notOffered, key)
		if hasHost && !listed && anew[key] == nil {
			t.Errorf("%v has an address: add it to anew if that can be a controller's, or else to this test", key)
		}
		if listed && !hasHost {
			t.Errorf("%v has no address", key)
		}
	}
}
