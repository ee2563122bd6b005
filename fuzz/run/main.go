// Command run runs the fuzz targets of the module, each for a given number of executions, and
// prints a line with the result of each.
//
//	go run ./fuzz/run -count 1000000 -out FILE           # guided by coverage
//	go run ./fuzz/run -count 10000000 -blind -out FILE   # faster, from the inputs found before
//	go run ./fuzz/run -fresh                             # from the committed corpus alone, as CI does
//	go run ./fuzz/run -keep 8                            # add found inputs to the committed corpus
//	go run ./fuzz/run -planted                           # check that fuzzing finds planted bugs
//
// Runs are limited by the number of executions, not by time, so a slow machine checks as much as a
// fast one. A target that can't check anything on this machine calls f.Skip, and is listed as SKIPPED.
//
// FuzzReuse and the targets named FuzzRandom... take their input as the seed of a generator. They check
// many cases per execution, with sizes on both sides of each limit. Coverage can't guide a seed, so they
// are built without it, and -blind runs them only if -only names them. The other targets get coverage
// counters, and fail if their build has none.
package main

import (
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

var (
	count   = flag.Int("count", 300_000, "number of executions per target; ten times as many for the small ones in fuzz/wire and fuzz/records")
	out     = flag.String("out", "", "also write the results to this `FILE`")
	only    = flag.String("only", "", "run only the targets that match this `PATTERN`")
	blind   = flag.Bool("blind", false, "run without coverage, which is many times as fast; starts from the inputs that earlier runs with coverage have found")
	fresh   = flag.Bool("fresh", false, "ignore the inputs that earlier runs on this machine have found")
	keep    = flag.Int("keep", 0, "fill each target's committed corpus with found inputs, up to `N` files")
	planted = flag.Bool("planted", false, "plant bugs in the codec and the rewriter, one at a time, and fail unless each passes the seed inputs and fuzzing finds it")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "fuzz:", err)
		os.Exit(1)
	}
}

// target is a fuzz function and the directory of its package.
type target struct{ dir, name string }

// targets returns the fuzz functions of the module, without those of nested modules.
func targets(only *regexp.Regexp) ([]target, error) {
	var all []target
	err := filepath.WalkDir(".", func(path string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if _, nested := os.Stat(filepath.Join(path, "go.mod")); path != "." && (nested == nil || strings.HasPrefix(d.Name(), ".")) {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(path, "_test.go") {
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, declaration := range file.Decls {
			f, ok := declaration.(*ast.FuncDecl)
			if !ok || f.Recv != nil {
				continue
			}
			if name := f.Name.Name; strings.HasPrefix(name, "Fuzz") && only.MatchString(name) {
				all = append(all, target{"./" + filepath.ToSlash(filepath.Dir(path)), name})
			}
		}
		return nil
	})
	slices.SortFunc(all, func(a, b target) int { return strings.Compare(a.dir+a.name, b.dir+b.name) })
	return all, err
}

func run() error {
	pattern, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	if *planted {
		return findPlanted(pattern)
	}
	work, err := os.MkdirTemp("", "kafkawire-fuzz-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	cache := work
	if !*fresh {
		if cache, err = goFuzzCache(); err != nil {
			return err
		}
	}
	all, err := targets(pattern)
	if err != nil {
		return err
	}
	if *blind && *only == "" {
		all = slices.DeleteFunc(all, target.generates) // they never have coverage, so -blind adds nothing
	}
	if len(all) == 0 {
		return fmt.Errorf("no fuzz target here: run it in the module's root")
	}
	to := io.Writer(os.Stdout)
	if *out != "" {
		f, err := os.Create(*out)
		if err != nil {
			return err
		}
		defer f.Close()
		to = io.MultiWriter(os.Stdout, f)
	}
	failed, skipped := 0, 0
	for _, t := range all {
		start := time.Now()
		result := "passed"
		detail, err := t.run(work, filepath.Join(cache, t.dir))
		if errors.Is(err, errSkipped) {
			result = "SKIPPED"
			skipped++
		} else if err != nil {
			result = "FAILED: " + err.Error()
			failed++
		}
		fmt.Fprintf(to, "%-40s %-22s %s, %.0f s: %s\n", t.dir, t.name, result, time.Since(start).Seconds(), detail)
	}
	if skipped > 0 {
		fmt.Fprintf(to, "%d of %d targets were SKIPPED\n", skipped, len(all))
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d targets failed", failed, len(all))
	}
	return nil
}
