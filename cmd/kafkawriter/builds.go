package main

// The files that only some builds of the user's package have.

import (
	"go/ast"
	"go/build"
	"go/build/constraint"
	"go/parser"
	"go/scanner"
	"go/token"
	"go/types"
	"io"
	"slices"
	"strings"
)

const inTest = "in a test"

// limitOf says where a declaration is if some build lacks its file. It returns "" if every build has the file.
func limitOf(name string, text []byte, file *ast.File) string {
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
	case !portable || buildLine(text) != "":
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

// buildLine returns the build constraint of a file, or "". The rest of the file needn't be Go.
func buildLine(text []byte) string {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(text)), text, nil, scanner.ScanComments)
	for _, kind, comment := s.Scan(); kind == token.COMMENT; _, kind, comment = s.Scan() {
		if constraint.IsGoBuild(comment) || constraint.IsPlusBuild(comment) {
			return comment
		}
	}
	return ""
}

// checkOtherBuilds refuses each second declaration of a name with which the output wouldn't compile.
func (p *program) checkOtherBuilds(text []byte) error {
	output, err := parser.ParseFile(p.fset, outputName, text, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	for _, file := range p.files {
		for _, decl := range file.Decls {
			if decl, ok := decl.(*ast.GenDecl); ok && decl.Tok == token.TYPE {
				for _, spec := range decl.Specs {
					p.checkAlternative(output, file, spec.(*ast.TypeSpec))
				}
			}
		}
	}
	return p.refusal()
}

func (p *program) checkAlternative(output, file *ast.File, spec *ast.TypeSpec) {
	first := p.pkg.Scope().Lookup(spec.Name.Name)
	if first == nil || first.Pos() == spec.Name.Pos() || p.limitAt(first.Pos()) == "" {
		return
	}
	imports := &ast.GenDecl{Tok: token.IMPORT}
	for _, spec := range file.Imports {
		imports.Specs = append(imports.Specs, spec)
	}
	alone := *file // with only this declaration, which counts because it comes first
	alone.Decls = []ast.Decl{imports, &ast.GenDecl{Tok: token.TYPE, Specs: []ast.Spec{spec}}}
	_, typeErrors := p.importer.check(".", slices.Concat([]*ast.File{&alone}, p.files, []*ast.File{output}))
	if slices.ContainsFunc(typeErrors, func(err types.Error) bool { return err.Pos > output.Decls[0].End() && err.Pos < output.FileEnd }) {
		p.refuse(spec.Pos(), "%s differs from its declaration at %s, and one writer can't serve both; declare it once, in a file that every build has",
			spec.Name, p.fset.Position(first.Pos()))
	}
}
