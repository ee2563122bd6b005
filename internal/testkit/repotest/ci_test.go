//go:build unix

package repotest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestCINamesWhatItDidNotRun(t *testing.T) {
	// The stages get a go command that only exits.
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "go"), []byte("#!/bin/sh\nexit $GO_EXIT\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	const others = "test format drift exports load bench examples interop avx512 safe debug race fuzz planted"
	for _, test := range []struct {
		stages, skip, goExit string
		code                 int
		want                 string
	}{
		{"tset", "", "0", 2, `unknown stage "tset"`},
		{"test", "tset", "0", 2, `unknown stage "tset"`},
		{"test interop", "interop", "0", 0, " s: test; SKIPPED: interop\n"},
		{"test exports", "", "0", 0, " s: test exports\n"},
		{"", "lint install " + others, "0", 0, " s: vet-linux; SKIPPED: test "},
		{"", "lint install " + others, "1", 1, "FAILED in stage vet-linux\n"},
		{"bench", "", "1", 1, "FAILED in stage bench\n"},
		{"newest", "", "1", 1, "FAILED in stage newest\n"},
	} {
		cmd := exec.Command("bash", strings.Fields(root+"/.ci/run "+test.stages)...)
		cmd.Env = append(os.Environ(), "CI_SKIP="+test.skip, "GO_EXIT="+test.goExit)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != test.code || !strings.Contains(string(out), test.want) {
			t.Errorf("%+v: %v\n%s", test, err, out)
		}
	}
}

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
