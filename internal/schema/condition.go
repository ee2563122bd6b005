package schema

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// Form is the form in which a field contains an entity.
type Form uint8

const (
	Plain        Form = iota // the entity itself, or an array of entities
	Decimal                  // a number as decimal text; "" for none
	ACLName                  // the resource name of an ACL; Arg is the field with its pattern type
	ShareKey                 // the text GROUP:TOPICID:PARTITION
	Pattern                  // a regular expression for names
	IndexForm                // positions in the array Arg of an enclosing struct
	EmbeddedForm             // bytes that contain a message, a batch or a log, see Arg
	ConfigValue              // the value of a group config, which Kafka reads after [Trim]; "" for none
)

// formNames lists the words of the notation, and whether an argument follows.
var formNames = []struct {
	name string
	arg  bool
}{
	Plain: {"", false}, Decimal: {"decimal", false}, ACLName: {"acl", true}, ShareKey: {"share-key", false},
	Pattern: {"pattern", false}, IndexForm: {"index", true}, EmbeddedForm: {"embedded", true},
	ConfigValue: {"config", false},
}

// Trim removes leading and trailing spaces and control characters, as Java's String.trim does.
func Trim(text []byte) []byte {
	text = bytes.TrimFunc(text, func(r rune) bool { return r <= ' ' })
	return text[:len(text):len(text)]
}

// CutShareKey splits a key of the form GROUP:TOPICID:PARTITION after the group, which can
// contain colons. Both results are nil if the key has another form.
func CutShareKey(key []byte) (group, rest []byte) {
	i := bytes.LastIndexByte(key[:max(bytes.LastIndexByte(key, ':'), 0)], ':')
	if i < 0 {
		return nil, nil
	}
	return key[:i:i], key[i:]
}

// HasForm reports whether the field can contain an entity in the given form.
func (f *Field) HasForm(form Form) bool {
	return slices.ContainsFunc(f.Entities, func(e Entity) bool {
		c, _ := ParseCondition(e.Condition)
		return c.Form == form
	})
}

// Condition is a parsed Entity.Condition: it says when a field contains an entity, and
// in which form.
type Condition struct {
	// Field is another field that must have the value Value; "" for no condition.
	// It belongs to the same struct or to an enclosing one; if OfRequest is set, to the
	// request that the response answers. A version without the field uses its default.
	// Null means that the value is known from earlier messages of the connection only.
	Field     string
	OfRequest bool
	Value     string // a number or a text
	Form      Form
	// Arg is the argument of the form. For EmbeddedForm it is the name of a data
	// message, which follows its int16 version, or one of these words: request or
	// response (with a header), batches (record batches), log (the metadata log).
	Arg string
}

// ParseCondition parses the text of an Entity.Condition:
//
//	[if [request.]FIELD=VALUE] [as FORM [ARG]]
func ParseCondition(text string) (Condition, error) {
	var c Condition
	bad := func() error { return fmt.Errorf("invalid condition %q", text) }
	words := strings.Fields(text)
	if len(words) >= 2 && words[0] == "if" {
		field, value, ok := strings.Cut(words[1], "=")
		c.Field, c.OfRequest = strings.CutPrefix(field, "request.")
		c.Value = value
		if !ok || !isName(c.Field) || value == "" {
			return c, bad()
		}
		words = words[2:]
	}
	if len(words) >= 2 && words[0] == "as" {
		for form, f := range formNames {
			if f.name == words[1] {
				c.Form = Form(form)
			}
		}
		if c.Form == Plain {
			return c, bad()
		}
		words = words[2:]
		if formNames[c.Form].arg {
			if len(words) == 0 || !isName(words[0]) {
				return c, bad()
			}
			c.Arg, words = words[0], words[1:]
		}
	}
	if len(words) > 0 {
		return c, bad()
	}
	return c, nil
}

// String returns the condition in the form that ParseCondition reads.
func (c Condition) String() string {
	var words []string
	if c.Field != "" {
		field := c.Field
		if c.OfRequest {
			field = "request." + field
		}
		words = append(words, "if", field+"="+c.Value)
	}
	if c.Form != Plain {
		words = append(words, "as", formNames[c.Form].name)
		if c.Arg != "" {
			words = append(words, c.Arg)
		}
	}
	return strings.Join(words, " ")
}

// isName reports whether text consists of ASCII letters and digits and begins with a
// letter, like all names in Kafka's schemas.
func isName(text string) bool {
	for i := range len(text) {
		c := text[i]
		if !isUpper(c) && !('a' <= c && c <= 'z') && (i == 0 || c < '0' || c > '9') {
			return false
		}
	}
	return text != ""
}
