package main

// The statements for a usual partition. It has three replicas, no records, no error message and no other
// array, so its size is fixed, and one test for room covers it. A message has many such partitions.

import (
	"fmt"
	"go/types"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
)

// usualReplicas is the usual number of brokers in a list.
const usualReplicas = 3

// usualPartition returns the statement that appends x, an element of b, and continues with the next one if
// x is usual. It returns "" if b is no partition, or has no usual form that saves a test.
func (fn *function) usualPartition(b *binding) string {
	if !slices.ContainsFunc(b.schema.Fields, (*schema.Field).IsPartitionNumber) {
		return ""
	}
	usual := &function{body: body{out: fn.out}, target: fn.target, version: fn.version, flexible: fn.flexible, usual: true}
	usual.fields(b)
	if usual.assumed == nil || usual.statements.Len() > 0 {
		return ""
	}
	return fmt.Sprintf("%sif %s {\n%scontinue\n}\n", &usual.lists, strings.Join(usual.assumed, " && "), usual.text())
}

// usualField stores x, the field f of a usual partition, and notes what that assumes. It reports
// false if f has no usual length.
func (fn *function) usualField(f *schema.Field, x string, typ types.Type, nullable bool) bool {
	switch {
	case isBrokerList(f) && !f.Ignorable && !isNullable(f):
		ids := "ids" + f.GoName // after each store, the compiler would load and check the field again
		fn.lists.line("%s := %s", ids, x)
		fn.assumed = append(fn.assumed, fmt.Sprintf("len(%s) == %d", ids, usualReplicas))
		fn.replicas(f, ids, element(typ))
	case !f.Array && f.Role != schema.RoleErrorMessage && (f.Type != schema.Records || fn.target.isRequest()):
		return false
	case isPointer(typ):
		fn.assumed = append(fn.assumed, x+" == nil")
		fn.noElements(f, nullable)
	case nullable && !isString(typ):
		fn.assumed = append(fn.assumed, "len("+x+") == 0")
		fn.nullOrEmpty(f, x)
	default:
		fn.assumed = append(fn.assumed, "len("+x+") == 0")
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
