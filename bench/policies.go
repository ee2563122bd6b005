// What an idle consumer costs behind the proxy's policies.

package main

import (
	"strconv"
	"strings"
)

// policiesPrefix begins the rows of the benchmark in package proxy, such as
// BenchmarkPolicies/Fetch-5000x0/Permit, which has 5,000 topics with 0 bytes of records each.
const policiesPrefix = "BenchmarkPolicies/"

// policies runs the rows of that benchmark that have no records.
func (r *runner) policies() error {
	out, err := outputIn(r.root, "go", "test", "-run", "^$", "-bench", "^"+policiesPrefix+"x0$",
		"-benchtime", r.time.String(), "-count", strconv.Itoa(r.rounds), "./fastcodec/proxy")
	r.addResults(out)
	return err
}

// policiesTable has a row per request, and a column per policy.
func (r *results) policiesTable() string {
	var t table
	for _, x := range r.root {
		if name, ok := strings.CutPrefix(x.name, policiesPrefix); ok {
			request, policy, _ := strings.Cut(name, "x0/")
			api, topics, _ := strings.Cut(request, "-")
			t.set(api+" of "+topics+" topics", "`"+policy+"`", twoDigits(median(x.costs).Center/1000))
		}
	}
	return t.text("idle request, in µs")
}
