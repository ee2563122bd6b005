package main

// The packages that the user's package imports.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
)

var olderGoAdvice = "if go build accepts the package, this command's " + runtime.Version() + " is too old for it; run the command with go tool kafkawriter"

// A packageImporter reads what the go command has compiled. It reads the source of a package that doesn't
// compile, since that one's kafkawriter_gen.go may be stale or missing until go generate reaches it.
type packageImporter struct {
	fset       *token.FileSet
	listed     map[string]listedPackage
	compiled   types.Importer
	fromSource map[string]*types.Package
	unreadable error // of a compiled package
}

func newImporter(fset *token.FileSet, dir string, paths []string) (*packageImporter, error) {
	// Without any path, the go command would build the package itself.
	all, err := goList(dir, append([]string{"-export", "--", "errors"}, paths...))
	m := &packageImporter{fset: fset, listed: map[string]listedPackage{}, fromSource: map[string]*types.Package{}}
	for _, pkg := range all {
		m.listed[pkg.ImportPath] = pkg
	}
	m.compiled = importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(m.listed[path].Export) })
	return m, err
}

func (m *packageImporter) Import(path string) (pkg *types.Package, err error) {
	if path == "unsafe" {
		return types.Unsafe, nil
	}
	listed := m.listed[path]
	if listed.Export != "" {
		defer func() {
			// For the format of a later Go, go/importer panics or returns an error. Its text is left
			// out, since it can quote kilobytes of the file.
			if recover() != nil || err != nil {
				m.unreadable = fmt.Errorf("can't read the compiled package %s\n%s", path, olderGoAdvice)
				err = m.unreadable
			}
		}()
		return m.compiled.Import(path)
	}
	if _, begun := m.fromSource[path]; !begun {
		m.fromSource[path] = nil // ends a cycle of imports
		m.fromSource[path] = m.checkSource(listed)
	}
	if m.fromSource[path] == nil {
		return nil, fmt.Errorf("run go mod tidy, and then go build %s", path)
	}
	return m.fromSource[path], nil
}

// checkSource returns nil if the package has no files, or a syntax error.
func (m *packageImporter) checkSource(listed listedPackage) *types.Package {
	var files []*ast.File
	for _, name := range slices.Concat(listed.GoFiles, listed.CgoFiles) {
		if name == outputName {
			continue
		}
		file, err := parser.ParseFile(m.fset, filepath.Join(listed.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil
		}
		files = append(files, file)
	}
	if files == nil {
		return nil
	}
	pkg, _ := m.check(listed.ImportPath, files)
	return pkg
}

// check type-checks the declarations of a package, and continues after errors.
func (m *packageImporter) check(path string, files []*ast.File) (pkg *types.Package, all []types.Error) {
	config := types.Config{Importer: m, IgnoreFuncBodies: true, Error: func(err error) { all = append(all, err.(types.Error)) }}
	pkg, _ = config.Check(path, m.fset, files, nil)
	return pkg, all
}

type listedPackage struct {
	ImportPath, Dir   string
	GoFiles, CgoFiles []string
	Export            string // the file with its compiled types
	Error             *struct{}
}

// goList lists packages and their dependencies.
func goList(dir string, args []string) ([]listedPackage, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("go", append([]string{"list", "-e", "-deps", "-json=ImportPath,Dir,GoFiles,CgoFiles,Export,Error"}, args...)...)
	cmd.Dir = dir
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	var all []listedPackage
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var pkg listedPackage
		if err := d.Decode(&pkg); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		all = append(all, pkg)
	}
	return all, nil
}
