package main

// Parsing and type-checking the user's package.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/build/constraint"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// A program is the user's package. It has the files of all builds, so that the result doesn't
// depend on the platform or on GOFLAGS.
type program struct {
	fset       *token.FileSet
	files      []*ast.File // without the output
	common     []*ast.File // those that every build has
	directives []token.Pos // that run this command
	pkg        *types.Package
	typeErrors []types.Error
	faults     []fault
}

func load(dir string) (*program, error) {
	p := &program{fset: token.NewFileSet()}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var others []*ast.File
	for _, entry := range entries {
		name := entry.Name()
		if entry.IsDir() || filepath.Ext(name) != ".go" || name[0] == '_' || name[0] == '.' {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		if name == outputName {
			if len(text) > 0 && !bytes.Contains(text, []byte(generatedLine)) {
				return nil, fmt.Errorf("%s wasn't written by this command; rename that file", name)
			}
			continue
		}
		file, err := parser.ParseFile(p.fset, name, text, parser.ParseComments|parser.SkipObjectResolution)
		switch {
		case strings.HasSuffix(buildLine(file), "build ignore"):
			continue
		case err != nil:
			return nil, err
		case isInEveryBuild(name, file):
			p.common = append(p.common, file)
		default:
			others = append(others, file)
		}
		p.directives = append(p.directives, directivesOf(file)...)
	}
	all := slices.Concat(p.common, others) // of two declarations of a name, the first one counts
	if len(all) == 0 {
		return nil, errors.New("the current directory has no Go files")
	}
	name := all[0].Name.Name
	p.files = slices.DeleteFunc(all, func(f *ast.File) bool { return f.Name.Name != name })
	return p, p.typeCheck(dir)
}

// buildLine returns the build constraint of a file, or "".
func buildLine(file *ast.File) string {
	for _, group := range file.Comments {
		for _, c := range group.List {
			if c.Pos() < file.Package && (constraint.IsGoBuild(c.Text) || constraint.IsPlusBuild(c.Text)) {
				return c.Text
			}
		}
	}
	return ""
}

func isInEveryBuild(name string, file *ast.File) bool {
	// A context without a platform matches no name such as x_linux.go.
	context := build.Context{OpenFile: func(string) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader("package p")), nil
	}}
	portable, _ := context.MatchFile("", name) // only OpenFile could fail
	usesCgo := slices.Contains(importsOf(file), "C")
	return portable && !usesCgo && buildLine(file) == "" && !strings.HasSuffix(name, "_test.go")
}

// isCommon reports whether every build of the package has the declaration at pos.
func (p *program) isCommon(pos token.Pos) bool {
	return slices.ContainsFunc(p.common, func(f *ast.File) bool { return f.FileStart <= pos && pos <= f.FileEnd })
}

func importsOf(file *ast.File) (paths []string) {
	for _, spec := range file.Imports {
		path, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		paths = append(paths, path)
	}
	return paths
}

// typeCheck only collects type errors, since the package may use the methods that are yet to be generated.
func (p *program) typeCheck(dir string) error {
	args := []string{"-export", "--", "errors"} // without a path, the go command would build the package itself
	for _, file := range p.files {
		if !strings.HasSuffix(p.fset.File(file.Package).Name(), "_test.go") {
			args = append(args, importsOf(file)...)
		}
	}
	listed, err := goList(dir, args)
	if err != nil {
		return err
	}
	open := func(path string) (io.ReadCloser, error) {
		for _, pkg := range listed {
			if pkg.ImportPath == path && pkg.Export != "" {
				return os.Open(pkg.Export)
			}
		}
		return nil, fmt.Errorf("run go mod tidy, and then go build %s", path)
	}
	config := types.Config{
		Importer:         importer.ForCompiler(p.fset, "gc", open),
		IgnoreFuncBodies: true,
		Error:            func(err error) { p.typeErrors = append(p.typeErrors, err.(types.Error)) },
	}
	p.pkg, _ = config.Check(".", p.fset, p.files, nil)
	return nil
}

type listedPackage struct {
	ImportPath string
	Export     string // the file with its types
	Error      *struct{}
}

func goList(dir string, args []string) ([]listedPackage, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("go", append([]string{"list", "-e", "-json=ImportPath,Export,Error"}, args...)...)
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
