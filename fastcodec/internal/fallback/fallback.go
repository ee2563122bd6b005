// Package fallback recognizes ApiVersions responses that fell back to version 0 (KIP-511), for
// packages proxy and tap. Unlike layout.ForResponse, it compiles no layout for other responses.
package fallback

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// BodyVersion returns the version at which to parse the body of a response.
func BodyVersion(key fastcodec.APIKey, version int16, body []byte) int16 {
	return fastcodec.ResponseBodyVersion(key, version, body, func(body []byte, version int16) bool {
		m, err := layout.For(key, true, version)
		if err != nil {
			return false
		}
		end, err := m.Walk(body, nil)
		return err == nil && end == len(body)
	})
}
