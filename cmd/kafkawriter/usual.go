package main

// The statements for a usual element of an array. It has only short texts and no error message, so one test
// for room covers it, as it does a small message. A usual partition also has three replicas, no records
// and no other array. A message has many such elements.

import (
	"fmt"
	"go/types"
	"slices"

	"github.com/kafkawire/kafkawire/internal/schema"
)

// usualReplicas is the usual number of brokers in a list.
const usualReplicas = 3

// usualElement returns the statement that appends x, an element of b, and continues with the next one if
// x is usual. Otherwise it may leave a prefix of its bytes after b. The result is "" if b has no usual form.
func (fn *function) usualElement(b *binding) string {
	if !fn.hasUsualForm(b) {
		return ""
	}
	usual := &function{body: body{out: fn.out, small: true, shared: true}, target: fn.target, version: fn.version, flexible: fn.flexible, usual: true}
	usual.fields(b)
	usual.leaveWindow()

	start := body{small: true}
	for _, pointer := range b.pointers("x") {
		start.failIf(pointer + " == nil")
	}
	window := usual.openWindow(usual.unusual)
	return fmt.Sprintf("switch {\ndefault: // a usual element\n%s%s%s%scontinue\n}\n", start.text(), &usual.lists, window, usual.text())
}

// hasUsualForm reports whether a usual element of b fits in one window, and would otherwise need several.
func (fn *function) hasUsualForm(b *binding) bool {
	partition := slices.ContainsFunc(b.schema.Fields, (*schema.Field).IsPartitionNumber)
	varies := false
	for _, f := range schema.FieldsAt(b.schema, fn.version) {
		switch {
		case b.sources[f] == nil || f.IsTagged():
		case f.Array && !partition, f.Struct != nil && !f.Array:
			return false
		case f.Type == schema.Records && (!partition || fn.target.isRequest()):
			return false
		case f.Array || isText(f):
			varies = true
		}
	}
	return varies
}

// usualField notes when x, the field f, is unusual. If its usual length is fixed, it stores x and reports true.
func (fn *function) usualField(f *schema.Field, x string, typ types.Type, nullable bool) bool {
	switch {
	case isBrokerList(f) && !f.Ignorable && !isNullable(f):
		ids := "ids" + f.GoName // after each store, the compiler would load and check the field again
		fn.lists.line("%s := %s", ids, x)
		fn.unusual = append(fn.unusual, fmt.Sprintf("len(%s) != %d", ids, usualReplicas))
		fn.replicas(f, ids, element(typ))
	case !f.Array && f.Type == schema.Bytes && !isPointer(typ):
		// Unlike strings, bytes are often long. Find that out before anything is copied.
		fn.unusual = append(fn.unusual, fmt.Sprintf("len(%s) > %d", x, smallText))
		return false
	case !f.Array && f.Role != schema.RoleErrorMessage && f.Type != schema.Records:
		return false
	case isPointer(typ):
		fn.unusual = append(fn.unusual, x+" != nil")
		fn.noElements(f, nullable)
	case nullable && !isString(typ):
		fn.unusual = append(fn.unusual, "len("+x+") > 0")
		fn.nullOrEmpty(f, x)
	default:
		fn.unusual = append(fn.unusual, "len("+x+") > 0")
		fn.noElements(f, false)
	}
	return true
}

// nullOrEmpty stores the length of x, a slice without elements.
func (fn *function) nullOrEmpty(f *schema.Field, x string) {
	if fn.flexible {
		fn.number(1, "kwBit("+x+" != nil)")
	} else {
		fn.number(fn.lengthSize(f), "-kwBit("+x+" == nil)")
	}
}

func isBrokerList(f *schema.Field) bool {
	return f.Array && f.Type == schema.Int32 && slices.ContainsFunc(f.Entities, func(e schema.Entity) bool { return e.Kind == "broker" })
}

// replicas stores x, a list of the usual number of brokers, without a loop.
func (fn *function) replicas(f *schema.Field, x string, each types.Type) {
	fn.length(f, usualReplicas, "the count")
	for i := range usualReplicas {
		fn.value(f, fmt.Sprintf("%s[%d]", x, i), each, false)
	}
}
