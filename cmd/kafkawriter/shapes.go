package main

// The generated statements for versions that have another shape than the newest.
// The comment of package schema has the rules.

import (
	"fmt"

	"github.com/kafkawire/kafkawire/internal/schema"
)

// checkShape fails if the version needs exactly one element of f, or the name that f repeats, and doesn't get it.
func (fn *function) checkShape(b *binding, f *schema.Field) {
	switch src := b.sources[f]; {
	case src == nil && (f.IsSingle(fn.version) || f.Echo):
		fn.failIf("true")
	case f.IsSingle(fn.version):
		fn.failIf(fmt.Sprintf("len(%s) != 1", src.in("x")))
	case f.Echo && !src.neverNull:
		fn.failIf(src.in("x") + " == nil")
	}
}

// folds reports whether the error code f can stand for that of an element which the program supplies.
func (fn *function) folds(b *binding, f *schema.Field) bool {
	path := b.schema.Path(f.Folds)
	return path != nil && fn.version < path[0].FoldedBefore && b.sources[path[0]] != nil
}

// foldedError appends such an error code.
func (fn *function) foldedError(b *binding, f *schema.Field) {
	path := b.schema.Path(f.Folds)
	array := b.sources[path[0]]
	fn.failIf(fmt.Sprintf("len(%s) > 1 || %s", array.in("x"), anyElement(array, isNilElement(array))))
	own := "0"
	if src := b.sources[f]; src != nil {
		own = src.in("x")
	}
	fn.line("code := int16(%s)", own)
	if inner := array.inner.sources[path[1]]; inner != nil {
		fn.line("if code == 0 && len(%s) > 0 {", array.in("x"))
		fn.line("code = int16(%s)", inner.in(array.in("x")+"[0]"))
		fn.line("}")
	}
	fn.number(2, "code")
}
