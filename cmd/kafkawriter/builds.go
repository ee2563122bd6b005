package main

// The files that only some builds of the user's package have.

import (
	"go/ast"
	"go/build"
	"go/build/constraint"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"slices"
	"strings"
)

const inTest = "in a test"

// limitOf says where a declaration is if some build lacks its file. It returns "" if every build has the file.
func limitOf(name string, file *ast.File) string {
	// A context without a platform matches no name such as x_linux.go.
	context := build.Context{OpenFile: func(string) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader("package p")), nil
	}}
	portable, _ := context.MatchFile("", name) // only OpenFile could fail
	switch {
	case strings.HasSuffix(name, "_test.go"):
		return inTest
	case slices.Contains(importsOf(file), "C"):
		return "in a file that uses cgo"
	case !portable || buildLine(file) != "":
		return "under a build constraint"
	}
	return ""
}

// limitAt is like limitOf for the declaration at pos.
func (p *program) limitAt(pos token.Pos) string {
	for _, file := range p.files {
		if file.FileStart <= pos && pos <= file.FileEnd {
			return p.limits[file]
		}
	}
	return "in another package"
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

// isIgnored reports whether a file needs the tag ignore, which by convention no build has.
func isIgnored(file *ast.File) bool {
	words := strings.Fields(buildLine(file))
	return slices.Contains(words, "ignore") && !slices.Contains(words, "||")
}

// isBuilt reports whether go build would compile a file on this platform. The file needn't be valid Go.
func isBuilt(dir, name string) bool {
	matches, _ := build.Default.MatchFile(dir, name) // go build reports a broken constraint
	return matches && !strings.HasSuffix(name, "_test.go")
}

// checkOtherBuilds refuses the second declarations with which the output wouldn't compile. It
// type-checks the output for each constrained file, and puts that file first so that its declarations count.
func (p *program) checkOtherBuilds(text []byte) error {
	output, err := parser.ParseFile(p.fset, outputName, text, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	afterImports := func(err types.Error) bool { return output.Decls[0].End() < err.Pos && err.Pos < output.FileEnd }
	for i, file := range p.files {
		if p.limits[file] == "" || p.limits[file] == inTest {
			continue
		}
		other, typeErrors := p.importer.check(".", slices.Concat(p.files[i:i+1], p.files[:i], p.files[i+1:], []*ast.File{output}))
		changed := slices.DeleteFunc(p.pkg.Scope().Names(), func(name string) bool {
			first := p.pkg.Scope().Lookup(name)
			return p.limitAt(first.Pos()) == "" || definition(first) == definition(other.Scope().Lookup(name))
		})
		unknown := func(name string) bool { return isInvalid(other.Scope().Lookup(name).Type()) } // as with another platform's import
		if !slices.ContainsFunc(typeErrors, afterImports) || slices.ContainsFunc(changed, unknown) {
			continue
		}
		for _, name := range changed {
			p.refuse(other.Scope().Lookup(name).Pos(), "%s differs from its declaration at %s, and the writers can't compile in both builds; declare what they need only once",
				name, p.fset.Position(p.pkg.Scope().Lookup(name).Pos()))
		}
	}
	return p.refusal()
}

// definition returns what a type or constant stands for, and "" for other objects.
func definition(object types.Object) string {
	switch object := object.(type) {
	case *types.TypeName:
		return object.String()
	case *types.Const:
		return object.Val().String()
	}
	return ""
}
