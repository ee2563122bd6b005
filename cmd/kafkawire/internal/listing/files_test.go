package listing

import (
	"os"
	"path/filepath"
	"testing"
)

// Retention can trim a preallocated segment and rename it, all while it is being mapped.
func TestLastRetrySeesThatTheFileIsGone(t *testing.T) {
	name := filepath.Join(t.TempDir(), "00000000000000000000.log")
	if err := os.WriteFile(name, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	gone := false
	retryWhileChanging(name, func() bool {
		gone = os.Rename(name, name+".deleted") != nil
		return false
	})
	if !gone {
		t.Error("the last call found the file")
	}
}
