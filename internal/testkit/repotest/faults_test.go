package repotest

import (
	"regexp"
	"testing"
)

func TestEveryListedFaultHasACase(t *testing.T) {
	id := regexp.MustCompile(`[LNTHRSP][0-9]+`)
	// A case is a row of a table, a test named after the fault, or one whose comment names it.
	citation := regexp.MustCompile(`\t\{"[A-Z][0-9]+[":]|func Test([SP][0-9]+)+|// Test\w+ is [A-Z][0-9]+\b`)
	cited := map[string]string{}
	for _, name := range files(t, "fastcodec", "_test.go") {
		for _, c := range citation.FindAllString(read(t, name), -1) {
			for _, row := range id.FindAllString(c, -1) {
				cited[row] = name
			}
		}
	}
	rows := regexp.MustCompile(`(?m)^\| ([A-Z][0-9]+) \|`).FindAllStringSubmatch(read(t, "testdata/faults.md"), -1)
	if len(rows) == 0 {
		t.Fatal("testdata/faults.md has no rows")
	}
	for _, row := range rows {
		if cited[row[1]] == "" {
			t.Errorf("%s has no case", row[1])
		}
		delete(cited, row[1])
	}
	for row, name := range cited {
		t.Errorf("%s cites %s, which testdata/faults.md lacks", name, row)
	}
}
