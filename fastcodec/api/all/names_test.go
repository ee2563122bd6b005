package all

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// The proxy tells the two views of an API apart by these names.
func TestViewsAreNamedAfterTheirAPI(t *testing.T) {
	for key := range fastcodec.APIKeys() {
		for direction, codec := range map[string]*Codec{"Request": Request(key), "Response": Response(key)} {
			name := codec.View.(interface{ MessageName() string }).MessageName()
			if name != key.String()+direction {
				t.Errorf("the %s of %v is named %s", direction, key, name)
			}
		}
	}
}
