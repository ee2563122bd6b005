package testenv

import (
	"go/version"
	"runtime"
	"strings"
	"testing"
)

// newestKnownGo is the newest release of Go with which all tests have passed. Raise it once
// ".ci/run test newest" passes.
const newestKnownGo = "go1.27"

// NeedKnownGo skips a test on a Go after newestKnownGo. choice names the undocumented behavior of
// Go that the test depends on. Don't call it in a test of the product's results or allocations.
func NeedKnownGo(t testing.TB, choice string) {
	t.Helper()
	if isLaterGo(runtime.Version(), newestKnownGo) {
		t.Skipf("depends on %s, which was checked only up to %s; see newestKnownGo in internal/testkit/testenv", choice, newestKnownGo)
	}
}

// isLaterGo reports whether a result of runtime.Version belongs to a later release than known.
func isLaterGo(running, known string) bool {
	running, _, _ = strings.Cut(running, " ") // experiments or a vendor's name can follow
	return version.Compare(version.Lang(running), known) > 0
}
