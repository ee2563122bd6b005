package main

// Parsing and type-checking the user's package.

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strconv"
)

// A program is the user's package. It has the files of all builds, so that the result doesn't
// depend on the platform or on GOFLAGS.
type program struct {
	fset       *token.FileSet
	files      []*ast.File          // without the output, and beginning with those that every build has
	limits     map[*ast.File]string // why a build may lack a file, see limitOf
	directives []token.Pos          // that run this command
	importer   *packageImporter
	pkg        *types.Package
	typeErrors []types.Error
	faults     []fault
}

func load(dir string) (*program, error) {
	p := &program{fset: token.NewFileSet(), limits: map[*ast.File]string{}}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var common, others []*ast.File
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
		limit := limitOf(name, file)
		switch {
		case isIgnored(file), err != nil && !isBuilt(dir, name): // it may be a template, or for a later release of Go
			continue
		case err != nil:
			return nil, fmt.Errorf("%w\n%s", err, olderGoAdvice)
		case limit == "":
			common = append(common, file)
		default:
			others = append(others, file)
		}
		p.limits[file] = limit
		p.directives = append(p.directives, directivesOf(file)...)
	}
	all := slices.Concat(common, others) // of two declarations of a name, the first one counts
	if len(all) == 0 {
		return nil, errors.New("the current directory has no Go files")
	}
	name := all[0].Name.Name
	p.files = slices.DeleteFunc(all, func(f *ast.File) bool { return f.Name.Name != name })
	return p, p.typeCheck(dir)
}

func importsOf(file *ast.File) (paths []string) {
	for _, spec := range file.Imports {
		path, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		paths = append(paths, path)
	}
	return paths
}

// typeCheck only collects type errors, since the package may use the methods that are yet to be generated.
func (p *program) typeCheck(dir string) (err error) {
	var paths []string
	for _, file := range p.files {
		if p.limits[file] != inTest {
			paths = append(paths, importsOf(file)...)
		}
	}
	if p.importer, err = newImporter(p.fset, dir, paths); err != nil {
		return err
	}
	p.pkg, p.typeErrors = p.importer.check(".", p.files)
	return p.importer.unreadable
}
