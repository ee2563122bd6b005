package fastcodec

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/kafkawire/kafkawire/"

// TestImports: this package and the messages import the standard library, the module's
// fixed dependencies, and packages of the module that do the same. Only package unsafeio
// imports unsafe.
func TestImports(t *testing.T) {
	allowed := map[string]bool{"github.com/valyala/bytebufferpool": true, "github.com/dgryski/go-metro": true}
	checked := map[string]bool{}
	for _, pattern := range []string{".", "internal/*", "api/*", "../internal/schema", "../internal/slots", "../internal/unsafeio"} {
		files, err := filepath.Glob(pattern + "/*.go")
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %d files, %v", pattern, len(files), err)
		}
		for _, name := range files {
			if filepath.Dir(name) == filepath.Join("api", "all") {
				continue // it links everything, control records included
			}
			if filepath.Dir(name) == filepath.Join("internal", "partial") || filepath.Dir(name) == filepath.Join("internal", "fallback") {
				continue // it lies above layout, so the messages must not import it
			}
			dir := filepath.Join("fastcodec", filepath.Dir(name))
			allowed[module+filepath.ToSlash(dir)] = true
			checked[name] = true
		}
	}
	for name := range checked {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range f.Imports {
			path, _ := strconv.Unquote(spec.Path.Value)
			if strings.Contains(path, ".") && !allowed[path] {
				t.Errorf("%s imports %s", name, path)
			}
			if path == "unsafe" && filepath.Base(filepath.Dir(name)) != "unsafeio" {
				t.Errorf("%s imports unsafe", name)
			}
		}
	}
}
