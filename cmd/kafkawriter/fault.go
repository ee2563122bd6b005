package main

// The list of faults.

import (
	"cmp"
	"errors"
	"fmt"
	"go/token"
	"go/types"
	"slices"
)

// A fault is a reason to generate nothing. Its text includes the remedy.
type fault struct {
	pos  token.Pos
	text string
}

// refuse notes a fault. A struct that is used in several places reports each fault once.
func (p *program) refuse(pos token.Pos, format string, args ...any) {
	f := fault{pos, fmt.Sprintf(format, args...)}
	if !slices.Contains(p.faults, f) {
		p.faults = append(p.faults, f)
	}
}

// refusal returns an error that lists the faults in the order of the source, or nil.
func (p *program) refusal() error {
	if len(p.faults) == 0 {
		return nil
	}
	slices.SortStableFunc(p.faults, func(a, b fault) int { return cmp.Compare(a.pos, b.pos) })
	text := "nothing was generated:"
	for _, f := range p.faults {
		text += fmt.Sprintf("\n%s: %s", p.fset.Position(f.pos), f.text)
	}
	return errors.New(text)
}

// refuseInvalid refuses a field whose type doesn't compile, with the errors that may be the cause.
func (p *program) refuseInvalid(field *types.Var) {
	explained := false
	for _, err := range p.typeErrors {
		if p.limitAt(err.Pos) != "" {
			continue
		}
		explained = true
		if err.Msg == undefined("fastcodec") { // as after pasting a suggestion
			p.refuse(p.fset.File(err.Pos).Pos(0), "this file lacks an import; add:\n\timport %q", codecPath)
		} else {
			p.refuse(err.Pos, "%s", err.Msg)
		}
	}
	if !explained {
		p.refuse(field.Pos(), "the type of %s can't be resolved; declare it without cgo in a file that every build has, "+
			"or if another package declares it, run go mod tidy and build that package", field.Name())
	}
}

// undefined returns the message of this Go's type checker for a name that isn't declared.
func undefined(name string) string {
	_, err := types.Eval(token.NewFileSet(), nil, token.NoPos, name)
	typeError, _ := errors.AsType[types.Error](err)
	return typeError.Msg
}

// spell returns a type as the user would write it.
func (p *program) spell(t types.Type) string {
	return types.TypeString(t, func(pkg *types.Package) string {
		if pkg == p.pkg {
			return ""
		}
		return pkg.Name()
	})
}
