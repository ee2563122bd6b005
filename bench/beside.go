package main

import (
	"bytes"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/bench/result"
)

// A checkout has the benchmarks of the folder that -beside names. They are its own, since these
// may need what its library lacks. Its kafkawire becomes one more codec in the rows that both have.
type checkout struct {
	name, dir, binary string
	benchmarks        []string
}

// buildBeside builds the benchmarks of -beside. It returns nil without that flag.
func (r *runner) buildBeside() (c *checkout, err error) {
	if r.beside == "" {
		return nil, nil
	}
	c = &checkout{dir: filepath.Join(r.beside, "bench"), binary: filepath.Join(r.temp, "beside.exe")}
	if c.name, err = result.Checkout(r.beside); err != nil {
		return nil, err
	}
	if _, err := outputIn(c.dir, "go", "test", "-c", "-o", c.binary); err != nil {
		return nil, err
	}
	names, err := outputIn(c.dir, c.binary, "-test.list", "^Benchmark")
	c.benchmarks = strings.Fields(names)
	return c, err
}

// run runs the checkout's kafkawire in the benchmarks of a pattern, and returns what it prints.
func (c *checkout) run(pattern string, args []string) (string, error) {
	if c == nil {
		return "", nil
	}
	levels := strings.Split(pattern, "/")
	name := strings.TrimSuffix(levels[0], "$")
	if !slices.ContainsFunc(c.benchmarks, regexp.MustCompile("^"+name+"$").MatchString) {
		return "", nil
	}
	input := "."
	if len(levels) > 1 {
		input = levels[1]
	}
	// The varints have one more level before the codec.
	row, codec := "^"+name+"$/"+input, "/^codec="+kafkawire+"$"
	out, err := outputIn(c.dir, c.binary, append(args, "-test.bench="+row+codec+"|"+row+"/^loop="+codec)...)
	if err == nil && len(levels) == 1 && !strings.Contains(out, " ns/op") {
		err = fmt.Errorf("%s of %s has no result:\n%s", name, c.name, out)
	}
	return out, err
}

// pair returns the results in theirs for which ours has one of kafkawire, as those of the checkout.
func (c *checkout) pair(ours, theirs string) (lines string) {
	const codec = "/codec=" + kafkawire
	for line := range strings.Lines(theirs) {
		subject, rest, ok := strings.Cut(line, codec)
		if ok && strings.Contains(ours, subject+codec) {
			lines += fmt.Sprintf("%s/codec=%s%s", subject, c.name, rest)
		}
	}
	return lines
}

// withoutCheckout removes the results of the checkout in dir, which only the proxy's table shows.
func withoutCheckout(raw []byte, dir string) (rest []byte, err error) {
	name, err := result.Checkout(dir)
	for line := range bytes.Lines(raw) {
		theirs := bytes.Contains(line, []byte("/codec="+name)) || bytes.HasPrefix(line, []byte("# "+name+": "))
		if !theirs || bytes.HasPrefix(line, []byte("BenchmarkBroker/")) {
			rest = append(rest, line...)
		}
	}
	return rest, err
}
