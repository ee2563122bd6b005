package schema

import "slices"

// IdentifiesTopic reports whether the field can hold the name or the id of a topic.
func (f *Field) IdentifiesTopic() bool {
	return f.Role == RoleTopicID || slices.ContainsFunc(f.Entities, func(e Entity) bool { return e.Kind == "topic" })
}
