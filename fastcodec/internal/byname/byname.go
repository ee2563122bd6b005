// Package byname finds the versions of each API whose requests give topics by name. Packages
// rewrite and proxy use it for Versions.NamesOnly.
package byname

import (
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Narrow returns the versions from lowest to highest that come before the API's first one with
// topic ids. ok is false if there are none, or if the API is unknown.
func Narrow(key fastcodec.APIKey, lowest, highest int16) (_, _ int16, ok bool) {
	if first, found := firstWithIDs()[key]; found {
		highest = min(highest, first-1)
	}
	return lowest, highest, key.Known() && lowest <= highest
}

// firstWithIDs has, for each API, the first version whose requests can give a topic by its id, or
// that is of no use without such requests.
var firstWithIDs = sync.OnceValue(func() map[fastcodec.APIKey]int16 {
	// ShareGroupHeartbeat has names, but only assigns topics for ShareFetch, which has ids. If it were
	// offered alone, Java's share consumer would join its group and poll for ever, without an error.
	first := map[fastcodec.APIKey]int16{fastcodec.ShareGroupHeartbeat: 0}
	for key := range fastcodec.APIKeys() {
		// The ids in these two reach no topic. A Metadata response has the name, to which edits
		// apply. A heartbeat's ids only confirm an assignment, which comes from names.
		if key == fastcodec.Metadata || key == fastcodec.ConsumerGroupHeartbeat {
			continue
		}
		api, err := schema.ByKey(int16(key))
		if err != nil {
			panic(err) // the known keys are generated from these schemas
		}
		for _, m := range api.Messages {
			for version := m.Valid.Max; m.Kind == schema.Request && version >= m.Valid.Min; version-- {
				if hasTopicID(m.Root, version) {
					first[key] = version
				}
			}
		}
	}
	return first
})

func hasTopicID(s *schema.Struct, version int16) bool {
	return slices.ContainsFunc(s.Fields, func(f *schema.Field) bool {
		return f.Versions.Has(version) && (f.Role == schema.RoleTopicID || f.Struct != nil && hasTopicID(f.Struct, version))
	})
}
