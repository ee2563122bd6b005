package main

// The remedies for misspelled names.

import (
	"fmt"
	"go/types"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
)

// suggestName returns the remedy for a name that applies nowhere. It knows Kafka's own names too.
func suggestName(name string, tag *tag) string {
	switch {
	case name == "UnknownTags":
		return "remove it, since generated writers have no unknown tags"
	case slices.Contains(knownOptions, name):
		return "an option follows a comma"
	}
	if place := newPlace(name, tag.offered); place != "" {
		return "it is now " + place
	}
	far := func(f *schema.Field) int { return min(distance(name, f.GoName), distance(name, f.Name)) }
	f := slices.MinFunc(tag.offered, func(f, g *schema.Field) int { return far(f) - far(g) })
	if tag.blank && hasErrorCode(f) {
		return fmt.Sprintf("remove it, and if you mean %s, give that a field of its own", f.GoName)
	}
	return fmt.Sprintf("did you mean %s?", f.GoName)
}

// newPlace returns the place in one of the fields to which the value of an old field has moved, or "".
func newPlace(name string, fields []*schema.Field) string {
	was := func(f *schema.Field) bool { return f.OldName != "" && strings.EqualFold(f.OldName, name) }
	for _, array := range fields {
		if array.Struct == nil && was(array) {
			return "an element of " + array.GoName
		}
		if array.Struct == nil {
			continue
		}
		if i := slices.IndexFunc(array.Struct.Fields, was); i >= 0 {
			return array.Struct.Fields[i].GoName + " in each element of " + array.GoName
		}
	}
	return ""
}

// suggestType returns the start of a remedy for a TYPE that the package lacks.
func (p *program) suggestType(name string) string {
	structs := slices.DeleteFunc(p.pkg.Scope().Names(), func(name string) bool {
		object, ok := p.pkg.Scope().Lookup(name).(*types.TypeName)
		return !ok || !isStruct(object.Type())
	})
	if len(structs) == 0 {
		return ""
	}
	return fmt.Sprintf("did you mean %s? If not, ", nearest(name, structs))
}

func nearest(name string, all []string) string {
	return slices.MinFunc(all, func(a, b string) int { return distance(name, a) - distance(name, b) })
}

// distance returns how many letters must be removed from a and b to make them equal, ignoring case.
// Unlike Levenshtein's distance, it puts an abbreviation near its word.
func distance(a, b string) int {
	a, b = strings.ToLower(a), strings.ToLower(b)
	shared := make([]int, len(b)+1) // the longest common subsequence of a[:i] and each prefix of b
	for i := range len(a) {
		before := slices.Clone(shared)
		for j := range len(b) {
			if a[i] == b[j] {
				shared[j+1] = before[j] + 1
			} else {
				shared[j+1] = max(before[j+1], shared[j])
			}
		}
	}
	return len(a) + len(b) - 2*shared[len(b)]
}
