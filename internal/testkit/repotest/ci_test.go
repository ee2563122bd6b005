package repotest

import (
	"regexp"
	"strings"
	"testing"
)

// The stage load finds its packages by such calls in the test files of the main module.
func TestStageLoadFindsEveryLongTest(t *testing.T) {
	call := regexp.MustCompile(`testenv\.(Load|Long|Sample|Scale)\(`)
	for _, name := range files(t, ".", ".go") {
		searched := strings.HasSuffix(name, "_test.go") && !strings.HasPrefix(name, "bench/") && !strings.HasPrefix(name, "interop/")
		if !searched && call.MatchString(read(t, name)) {
			t.Errorf("%s has long tests that the stage load doesn't run", name)
		}
	}
}
