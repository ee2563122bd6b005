// Package repotest tests the repository as a whole: its imports, documents and CI script.
package repotest

import (
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

const (
	root   = "../../.."
	module = "github.com/kafkawire/kafkawire/"
)

// files returns the files below a directory of the repository whose names have a suffix.
func files(t *testing.T, dir, suffix string) (names []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(root), dir, func(name string, d fs.DirEntry, err error) error {
		if err == nil && name != dir && d.IsDir() && strings.HasPrefix(d.Name(), ".") {
			return fs.SkipDir
		}
		if strings.HasSuffix(name, suffix) {
			names = append(names, name)
		}
		return err
	})
	if err != nil || len(names) == 0 {
		t.Fatalf("%d files below %s: %v", len(names), dir, err)
	}
	return names
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := fs.ReadFile(os.DirFS(root), name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// goTool runs the go command in the root of the repository, and returns its output.
func goTool(t *testing.T, args ...string) string {
	t.Helper()
	testenv.NeedGo(t)
	var stderr strings.Builder
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Stderr = root, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go %s: %v\n%s", args[0], err, &stderr)
	}
	return string(out)
}
