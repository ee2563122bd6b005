package ask

import (
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// This test fails for a new API that readOnly lacks.
func TestAPIThatNeedsOnlyARightToDescribeNeedsNoJSON(t *testing.T) {
	const describe, describeConfigs = 8, 10 // of the enum ACLOperation
	checked := 0
	for key := range fastcodec.APIKeys() {
		m, err := schema.ByName(key.String() + "Request")
		if err != nil {
			t.Fatal(err)
		}
		needsMore := slices.ContainsFunc(m.Needs, func(n schema.Need) bool {
			return n.Operation != describe && n.Operation != describeConfigs
		})
		if needsMore && m.Lists == nil {
			continue
		}
		checked++
		if _, err := WithoutJSON(key, m.Valid.Max); err != nil {
			t.Errorf("%v: add it to readOnly", err)
		}
	}
	if checked == 0 {
		t.Error("no API needs only a right to describe")
	}
}
