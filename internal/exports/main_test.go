package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

func TestMissingReportsChangesThatBreakPrograms(t *testing.T) {
	const before = `
		type Request struct { ID int32; size int }
		func (r *Request) Parse(body []byte) error { return nil }
		func (r Request) Version() int16 { return 0 }
		type Reader interface { Read(buf []byte) }
		func Split(buf []byte) []byte { return nil }
		func Visit(f func(r *Request)) {}
		var Err error
		const Max = 1`
	for _, test := range []struct {
		name, from, to string
		want           string
	}{
		{"method removed", `func (r *Request) Parse(body []byte) error { return nil }`, ``, "p: func (*Request) Parse([]byte) error"},
		{"method needs a pointer", `(r Request) Version`, `(r *Request) Version`, "p: func (Request) Version() int16"},
		{"field renamed", `ID int32`, `Id int32`, "p: Request.ID int32"},
		{"type no longer comparable", `size int`, `size []int`, "p: type Request struct, comparable"},
		{"signature changed", `Split(buf []byte)`, `Split(buf []byte, max int)`, "p: func Split([]byte) []byte"},
		{"method added to an interface", `Read(buf []byte)`, `Read(buf []byte); Close()`, "p: type Reader interface{Read([]byte)}"},
		{"variable unexported", `var Err`, `var err`, "p: var Err error"},
		{"type of a constant", `Max = 1`, `Max = "1"`, "p: const Max untyped int = 1"},
		{"value of a constant", `Max = 1`, `Max = 2`, "p: const Max untyped int = 1"},
		{"type renamed with an alias", `type Request struct`, `type Request = Query; type Query struct`, ""},
		{"alias of a type that lacks a field", `type Request struct { ID`, `type Request = Query; type Query struct { Id`, "p: Request.ID int32"},
		{"method added", `var Err`, `func (r *Request) Body() []byte { return nil }; var Err`, ""},
		{"field added", `size int`, `Name string`, ""},
		{"parameters renamed", `Visit(f func(r *Request))`, `Visit(visit func(*Request))`, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			if !strings.Contains(before, test.from) {
				t.Fatalf("no %s", test.from)
			}
			got := strings.Join(missing(check(t, before), check(t, strings.Replace(before, test.from, test.to, 1))), "\n")
			if got != test.want {
				t.Errorf("missing: %q, want %q", got, test.want)
			}
		})
	}
}

// check returns the exports of a package with these declarations.
func check(t *testing.T, declarations string) string {
	t.Helper()
	files := token.NewFileSet()
	f, err := parser.ParseFile(files, "p.go", "package p\n"+declarations, 0)
	if err != nil {
		t.Fatal(err)
	}
	var config types.Config
	p, err := config.Check("p", files, []*ast.File{f}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return exports(p)
}
