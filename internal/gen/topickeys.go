package main

// Kafka marks the name or the id of a topic as ignorable where other versions have the other
// one. A parsed message has only one of them, so at those versions its topics would be lost.

import (
	"fmt"

	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/slots"
)

// losesTopic returns the conditions under which x is written without its topic at one of the versions.
func (g *writer) losesTopic(s *slots.Struct, versions schema.Versions) (conds []string) {
	for _, f := range s.Schema.Fields {
		other, dropped := s.Schema.OtherKey(f, g.versions(s)), outside("e.Version", f.Versions, versions)
		if other == nil || dropped == "" {
			continue
		}
		var cond string
		switch {
		case f.Array:
			cond = fmt.Sprintf("len(x.%s) > len(x.%s)", f.GoName, other.GoName)
		case f.IsTopicID():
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
