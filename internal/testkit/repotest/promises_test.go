package repotest

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEveryTestThatTheManualNamesExists(t *testing.T) {
	var sources []string
	for _, name := range files(t, ".", "_test.go") {
		sources = append(sources, read(t, name))
	}
	for _, m := range regexp.MustCompile("`((Test|Fuzz)\\w+)`").FindAllStringSubmatch(read(t, "docs/testing.md"), -1) {
		if !slices.ContainsFunc(sources, func(s string) bool { return strings.Contains(s, "func "+m[1]+"(") }) {
			t.Errorf("docs/testing.md names %s, which doesn't exist", m[1])
		}
	}
}
