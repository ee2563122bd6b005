package rewrite

import (
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestIllegalNamesGetNoPrefix(t *testing.T) {
	const gone = "hidden"
	r := compiled(t, tenantA, false)
	for _, c := range []struct {
		key      fastcodec.APIKey
		response bool
		member   string
		names    map[string]string
	}{
		{fastcodec.Metadata, false, "name", map[string]string{"": "", ".": ".", "..": "..", "...": "a....", "-": "a.-"}},
		{fastcodec.Metadata, true, "name", map[string]string{"": "", "..": "..", "a.": gone, "a..": gone, "a....": "...", "...": gone}},
		{fastcodec.InitProducerID, false, "transactionalId", map[string]string{"": "", ".": "a.."}},
		{fastcodec.JoinGroup, false, "groupId", map[string]string{"": "", " ": "a. ", ".": "a.."}},
		{fastcodec.ConsumerGroupHeartbeat, false, "groupId", map[string]string{"": "", "  ": "  ", " g": "a. g"}},
		// Kafka accepts these, so tenants would share the group.
		{fastcodec.OffsetCommit, false, "groupId", map[string]string{"": "a."}},
		{fastcodec.ListGroups, true, "groupId", map[string]string{"": gone, "a.": ""}},
	} {
		_, version, _ := c.key.Versions()
		member := `"` + c.member + `":"`
		for name, want := range c.names {
			got, err := exchange(t, r, c.key, version, c.response, &Context{}, smallestWith(c.key, c.response, member, member+name))
			if err != nil || want == gone && strings.Contains(got, member) || want != gone && !strings.Contains(got, member+want+`"`) {
				t.Errorf("%v, %q: got %s, %v; want %q", c.key, name, got, err, want)
			}
		}
	}
}
