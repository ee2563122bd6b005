// Package testenv tells tests how they are run.
package testenv

import (
	"os"
	"testing"
)

// Load skips a long load test unless KAFKAWIRE_LOAD is set, as it is in the stage "load" of
// .ci/run.
func Load(t testing.TB) {
	t.Helper()
	if os.Getenv("KAFKAWIRE_LOAD") == "" {
		t.Skip("load test: set KAFKAWIRE_LOAD=1 to run it")
	}
}
