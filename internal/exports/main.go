// Command exports fails if a released name is gone or has another type or value. It checks
// package fastcodec, the packages below it, and the subcommands and flags of kafkawire.
// exports.txt lists the names of the baseline and never changes; added.txt lists later ones.
//
//	go run ./internal/exports                 compare
//	go run ./internal/exports -release main   also record the new names in added.txt
//
// golang.org/x/exp/apidiff would need a binary file per release, which later releases of Go
// can't read.
package main

import (
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

const (
	module       = "github.com/kafkawire/kafkawire"
	baselineFile = "internal/exports/exports.txt"
	addedFile    = "internal/exports/added.txt"
)

func main() {
	release := flag.String("release", "", "record the new names in "+addedFile+" as those of this `version`")
	flag.Parse()
	if err := run(*release); err != nil {
		fmt.Fprintln(os.Stderr, "exports:", err)
		os.Exit(1)
	}
}

func run(release string) error {
	pkgs, err := load()
	if err != nil {
		return err
	}
	now, err := commandFlags()
	if err != nil {
		return err
	}
	for _, p := range pkgs {
		now += exports(p)
	}
	baseline, err := os.ReadFile(baselineFile)
	if err != nil {
		return err
	}
	later, err := os.ReadFile(addedFile)
	if err != nil {
		return err
	}
	then := string(baseline) + string(later)
	if gone := missing(then, now); len(gone) > 0 {
		return fmt.Errorf("gone, or of another type or value now:\n%s", strings.Join(gone, "\n"))
	}
	fmt.Println("all", len(names(then)), "released names are there")
	fresh := added(then, now)
	if fresh == "" {
		return nil
	}
	if release == "" {
		fmt.Print("new names, which -release records:\n", fresh)
		return nil
	}
	return os.WriteFile(addedFile, fmt.Appendf(later, "%s\n%s", release, fresh), 0o644)
}

// load returns the packages that users can import.
func load() ([]*types.Package, error) {
	list, err := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", module+"/fastcodec/...").Output()
	if err != nil {
		if e, ok := errors.AsType[*exec.ExitError](err); ok {
			err = fmt.Errorf("go list: %s", e.Stderr)
		}
		return nil, err
	}
	files := map[string]string{}
	var paths []string
	for line := range strings.Lines(string(list)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[path] = file
		if strings.HasPrefix(path, module) && !strings.Contains(path, "/internal") {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	imports := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(files[path])
	})
	pkgs := make([]*types.Package, len(paths))
	for i, path := range paths {
		if pkgs[i], err = imports.Import(path); err != nil {
			return nil, err
		}
	}
	return pkgs, nil
}

// exports returns the path of p, followed by one line per exported name, field and method.
// A change to a line breaks programs that use the name.
func exports(p *types.Package) string {
	var text strings.Builder
	fmt.Fprintln(&text, strings.TrimPrefix(p.Path(), module+"/"))
	add := func(format string, args ...any) {
		fmt.Fprintf(&text, "\t"+format+"\n", args...)
	}
	for _, name := range p.Scope().Names() { // sorted
		object := p.Scope().Lookup(name)
		if !object.Exported() {
			continue
		}
		typ := typeString(object.Type(), p)
		switch object := object.(type) {
		case *types.Const:
			add("const %s %s = %s", name, typ, object.Val().ExactString())
		case *types.Var:
			add("var %s %s", name, typ)
		case *types.Func:
			add("func %s%s", name, strings.TrimPrefix(typ, "func"))
		case *types.TypeName:
			if object.IsAlias() {
				add("type %s = %s", name, typeString(types.Unalias(object.Type()), p))
			}
			addType(add, object, p)
		}
	}
	return text.String()
}

func addType(add func(string, ...any), t *types.TypeName, p *types.Package) {
	name, typ := t.Name(), t.Type()
	fields, ok := typ.Underlying().(*types.Struct)
	switch {
	case !ok:
		add("type %s %s", name, typeString(typ.Underlying(), p))
	case types.Comparable(typ):
		add("type %s struct, comparable", name)
	default:
		add("type %s struct", name)
	}
	if ok {
		for f := range fields.Fields() {
			if f.Exported() {
				add("%s.%s %s", name, f.Name(), typeString(f.Type(), p))
			}
		}
	}
	if types.IsInterface(typ) {
		return // its line has the methods
	}
	ofValue := types.NewMethodSet(typ)
	for m := range types.NewMethodSet(types.NewPointer(typ)).Methods() {
		if !m.Obj().Exported() {
			continue
		}
		receiver := "*" + name
		if ofValue.Lookup(p, m.Obj().Name()) != nil {
			receiver = name
		}
		add("func (%s) %s%s", receiver, m.Obj().Name(), strings.TrimPrefix(typeString(m.Type(), p), "func"))
	}
}

// typeString returns t without the names of parameters, which may change.
func typeString(t types.Type, p *types.Package) string {
	text := types.TypeString(t, func(other *types.Package) string {
		if other == p {
			return ""
		}
		return other.Name()
	})
	expr, err := parser.ParseExpr(text)
	if err != nil { // a generic function
		return text
	}
	ast.Inspect(expr, func(n ast.Node) bool {
		if f, ok := n.(*ast.FuncType); ok {
			for _, list := range []*ast.FieldList{f.Params, f.Results} {
				if list == nil {
					continue
				}
				for _, field := range list.List {
					field.Names = nil
				}
			}
		}
		return true
	})
	return types.ExprString(expr)
}
