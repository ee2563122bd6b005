package main

// Kafka marks the name or the id of a topic as ignorable where other versions have the other
// one. A parsed message has only one of them, so at those versions its topics would be lost.

import (
	"fmt"
	"slices"

	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/slots"
)

// otherKey returns the field of s that identifies the topic at the versions that drop f, or nil.
// For an array of names, that is an array of topics.
func otherKey(s *schema.Struct, f *schema.Field, all schema.Versions) *schema.Field {
	if !f.IdentifiesTopic() || !f.Ignorable || f.Versions.Covers(all) {
		return nil
	}
	for _, other := range s.Fields {
		identifies := other.IdentifiesTopic() || f.Array && other.Struct != nil && slices.ContainsFunc(other.Struct.Fields, (*schema.Field).IdentifiesTopic)
		if both, ok := f.Versions.Join(other.Versions); identifies && other.Array == f.Array && ok && both.Covers(all) {
			return other
		}
	}
	return nil
}

// losesTopic returns the conditions under which x is written without its topic at one of the versions.
func (g *writer) losesTopic(s *slots.Struct, versions schema.Versions) (conds []string) {
	for _, f := range s.Schema.Fields {
		other, dropped := otherKey(s.Schema, f, g.versions(s)), outside("e.Version", f.Versions, versions)
		if other == nil || dropped == "" {
			continue
		}
		var cond string
		switch {
		case f.Array:
			cond = fmt.Sprintf("len(x.%s) > len(x.%s)", f.GoName, other.GoName)
		case isTopicID(f):
			cond = fmt.Sprintf("len(x.%s) == 0 && %s", other.GoName, isSet(f))
		default:
			cond = fmt.Sprintf("%s && len(x.%s) > 0", not(isSet(other)), f.GoName)
		}
		if dropped != "true" {
			cond = operand(dropped) + " && " + cond
		}
		conds = append(conds, cond)
	}
	return conds
}
