package schema

import "slices"

// IdentifiesTopic reports whether the field can hold the name or the id of a topic. A config
// value only refers to one.
func (f *Field) IdentifiesTopic() bool {
	return f.Role == RoleTopicID || !f.HasForm(ConfigValue) && slices.ContainsFunc(f.Entities, func(e Entity) bool { return e.Kind == "topic" })
}
