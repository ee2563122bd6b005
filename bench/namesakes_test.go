package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var benchmarkFunc = regexp.MustCompile(`(?m)^func (Benchmark\w*)\(`)

// benchmarksIn returns the file of each benchmark in the module at root, by name.
func benchmarksIn(t *testing.T, root string) map[string]string {
	files := map[string]string{}
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}
		if entry.IsDir() {
			if _, err := os.Stat(filepath.Join(path, "go.mod")); err == nil || strings.HasPrefix(entry.Name(), ".") {
				return fs.SkipDir
			}
		} else if strings.HasSuffix(path, "_test.go") {
			for _, m := range benchmarkFunc.FindAllStringSubmatch(readText(path), -1) {
				files[m[1]] = path
			}
		}
		return nil
	})
	if err != nil || len(files) == 0 {
		t.Fatalf("%d benchmarks in %s: %v", len(files), root, err)
	}
	return files
}

func TestNoBenchmarkHasANamesakeInTheLibrary(t *testing.T) {
	library := benchmarksIn(t, "..")
	for name, file := range benchmarksIn(t, ".") {
		if library[name] != "" {
			t.Errorf("%s is in %s and in %s: add %q to its name here", name, file, library[name], compared)
		}
	}
}

func TestBenchmarkIsFoundAndRecordedWithoutItsSuffix(t *testing.T) {
	pattern := regexp.MustCompile("^" + patternOf("Rewrite") + "$")
	for name, want := range map[string]bool{"BenchmarkRewrite": true, "BenchmarkRewriteCompared": true, "BenchmarkRewritePass": false} {
		if pattern.MatchString(name) != want {
			t.Errorf("%s matches %s: %t, want %t", pattern, name, !want, want)
		}
	}
	if got, want := withoutSuffix(rounds("RewriteCompared/input=a", 2)), rounds("Rewrite/input=a", 2); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
