package schema

import "slices"

// IdentifiesTopic reports whether the field can hold the name or the id of a topic. A config
// value only refers to one.
func (f *Field) IdentifiesTopic() bool {
	return f.Role == RoleTopicID || !f.HasForm(ConfigValue) && slices.ContainsFunc(f.Entities, func(e Entity) bool { return e.Kind == "topic" })
}

// IsTopicName reports whether the field is the name of a topic.
func (f *Field) IsTopicName() bool {
	return !f.Array && f.Type == String && slices.Contains([]string{"Topic", "TopicName", "Name"}, f.Name) &&
		slices.ContainsFunc(f.Entities, func(e Entity) bool { return e.Kind == "topic" && e.Condition == "" })
}

// IsTopicID reports whether the field is the id of a topic.
func (f *Field) IsTopicID() bool { return !f.Array && f.Role == RoleTopicID }

// IsPartitionNumber reports whether the field is the number of a partition.
func (f *Field) IsPartitionNumber() bool {
	return !f.Array && f.Role == RolePartition
}

// isTopics reports whether a field is an array of topics, named or with their ids.
func isTopics(f *Field) bool {
	return f.Array && f.Struct != nil && (slices.ContainsFunc(f.Struct.Fields, (*Field).IsTopicName) || slices.ContainsFunc(f.Struct.Fields, (*Field).IsTopicID)) &&
		!slices.ContainsFunc(f.Struct.Fields, (*Field).IsPartitionNumber)
}

// IsPartitions reports whether a field is an array of partitions, or of their numbers.
func (f *Field) IsPartitions() bool {
	return f.Array && (f.Struct != nil && slices.ContainsFunc(f.Struct.Fields, (*Field).IsPartitionNumber) || f.Role == RolePartition)
}

// OtherKey returns the field of s that identifies the topic at the versions that drop f, or nil.
// For an array of names, that is an array of topics.
func (s *Struct) OtherKey(f *Field, all Versions) *Field {
	if !f.IdentifiesTopic() || !f.Ignorable || f.Versions.Covers(all) {
		return nil
	}
	for _, other := range s.Fields {
		identifies := other.IdentifiesTopic() || f.Array && other.Struct != nil && slices.ContainsFunc(other.Struct.Fields, (*Field).IdentifiesTopic)
		if both, ok := f.Versions.Join(other.Versions); identifies && other.Array == f.Array && ok && both.Covers(all) {
			return other
		}
	}
	return nil
}
