package schema

// The checks of the marks into and folds. A wrong mark would give a field another one's value.

import (
	"errors"
	"fmt"
	"slices"
)

// checkShape returns an error unless Reshape can follow the marks of m. old has the fields with the mark into.
func (m *Message) checkShape(old []*Field) error {
	for _, s := range m.Structs {
		if i := slices.IndexFunc(s.Fields, func(f *Field) bool { return f.Into != "" || f.Folds != "" }); i >= 0 {
			return fmt.Errorf("the mark into or folds of %s needs a field of the message itself", s.Fields[i].Name)
		}
	}
	for _, f := range m.Root.Fields {
		if f.Folds == "" {
			continue
		}
		if err := m.checkFolds(f); err != nil {
			return fmt.Errorf("%s folds %s: %w", f.Name, f.Folds, err)
		}
	}
	for i, f := range old {
		if err := m.checkInto(f, old[:i]); err != nil {
			return fmt.Errorf("%s into %s: %w", f.Name, f.Into, err)
		}
	}
	return nil
}

// target returns the array at which a path starts, and the field at which it ends.
func (m *Message) target(path string) (array, target *Field, err error) {
	fields := m.Root.Path(path)
	if len(fields) == 0 || len(fields) > 2 || !fields[0].Array {
		return nil, nil, errors.New("the path must name an array of the message, or a field of its elements")
	}
	array, target = fields[0], fields[len(fields)-1]
	switch {
	case array.Versions.Min <= m.Valid.Min || array.Versions.Max != Forever:
		return nil, nil, errors.New("the array must begin after the first version, and last until the newest")
	case target.Versions != array.Versions:
		return nil, nil, errors.New("the target must have all versions of the array")
	case array.IsTagged() || target.IsTagged() || !array.Nullable.Empty():
		return nil, nil, errors.New("the array mustn't be null, and neither it nor the target may be tagged")
	}
	return array, target, nil
}

func (m *Message) checkFolds(f *Field) error {
	_, target, err := m.target(f.Folds)
	switch {
	case err != nil:
		return err
	case target.Role != RoleErrorCode:
		return errors.New("the target has another role")
	case !f.Versions.Covers(m.Valid):
		return errors.New("the field must have all versions")
	}
	return nil
}

// checkInto checks the mark of f, which follows the marked fields in before.
func (m *Message) checkInto(f *Field, before []*Field) error {
	array, target, err := m.target(f.Into)
	if err != nil {
		return err
	}
	for _, other := range before {
		switch {
		case other.Into == f.Into:
			return fmt.Errorf("the target is taken by %s", other.Name)
		case m.Root.Path(other.Into)[0] != array:
			return fmt.Errorf("%s goes into another array", other.Name)
		case other.isStrings() || f.isStrings():
			return fmt.Errorf("an array of strings can't share its elements with another field, such as %s", other.Name)
		}
	}
	fields := m.Root.Fields
	switch {
	case len(before) > 0 && fields[slices.Index(fields, f)-1] != before[len(before)-1]:
		return errors.New("the fields of one element must follow each other")
	case len(before) == 0 && f.Versions.Min != m.Valid.Min, f.Versions.Max != array.Versions.Min-1:
		return errors.New("the field must end where the array begins, and the first field must begin with the message")
	case !holds(target, f, target == array):
		return errors.New("the target has another type or default")
	case !sameRole(f, target):
		return errors.New("the target has another role")
	case array.Struct != nil && holder(m, array.Struct) != array:
		return errors.New("another field has the array's struct too")
	case array.Struct != nil && slices.ContainsFunc(array.Struct.Fields, (*Field).IsTagged):
		return errors.New("the array's struct has tagged fields")
	}
	return nil
}

// holds reports whether target can hold each value of f. whole says that target is the array itself.
func holds(target, f *Field, whole bool) bool {
	switch {
	case whole:
		return target.isStrings() && f.Type == String && !f.Array && f.Nullable.Empty()
	case f.isStrings():
		return target.Type == String && !target.Array && f.Nullable.Empty()
	}
	return f.Type == target.Type && f.Array == target.Array && f.Struct == target.Struct && f.Default == target.Default
}

// sameRole reports whether the marks of two fields give them the same meaning.
func sameRole(f, g *Field) bool {
	kinds := func(f *Field) (all []string) {
		for _, e := range f.Entities {
			all = append(all, e.Kind)
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
	return f.Role == g.Role && f.Endpoint == g.Endpoint && f.Enum == g.Enum && slices.Equal(kinds(f), kinds(g))
}

// checkEchoes returns an error unless the proxy can take the name that an old response lacks from the start of its request.
func (m *Message) checkEchoes() error {
	for _, s := range m.Structs {
		var echoes []string
		for _, f := range s.Fields {
			if f.Echo {
				echoes = append(echoes, f.Name)
			}
		}
		for v := m.Valid.Min; echoes != nil && s.IsBare(v); v++ {
			if len(echoes) > 1 || !m.API.Messages[0].beginsWithOldName(v) {
				return fmt.Errorf("%s: old versions lack the names %v, but can get only one, with which the old request must begin", m.Name, echoes)
			}
		}
	}
	return nil
}

// beginsWithOldName reports whether the first field of a version has the mark into, and is a name. m may be reshaped.
func (m *Message) beginsWithOldName(version int16) bool {
	f := FieldsAt(m.Root, version)[0]
	if f.Into == "" && !f.IsSingle(version) {
		return false
	}
	if f.IsSingle(version) && f.Struct != nil {
		f = FieldsAt(f.Struct, version)[0]
	}
	return f.Type == String && f.Entities != nil
}
