package verify

import (
	"errors"
	"math"
	"unicode/utf8"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Rule is an accepted difference between kafkawire and Kafka's own reader. There are no
// others.
type Rule int

// The rules, under the names that the command verify prints.
const (
	// NoRule means that kafkawire must do what Kafka does.
	NoRule Rule = iota
	// D1: Kafka drops the bits of a uvarint above 32, and takes compact lengths, counts and
	// tag counts of 2^31 or more for negative. Both are errors here.
	D1
	// D2: Kafka ignores the size of a known tagged field. Here it must be that of its value.
	D2
	// D3: Kafka uses the last of several known tagged fields with the same number. They are
	// an error here.
	D3
	// D4: Kafka refuses a tagged field that only other versions of the struct know. Here it
	// is an unknown tagged field like any other.
	D4
	// D5: Kafka replaces what isn't UTF-8 in strings. All bytes are kept here.
	D5
	// D6: Kafka limits each array and tag section by itself. Here a body's elements are limited
	// together: see fastcodec.ErrIndexLimit.
	D6
	// Rules is the number of rules, NoRule included.
	Rules
)

// RefusalRule returns the rule by which kafkawire may refuse a body that Kafka accepts. err
// is the error with which it was refused. s is the schema of m.
func RefusalRule(s *schema.Message, m *layout.Message, body []byte, err error) Rule {
	if errors.Is(err, fastcodec.ErrIndexLimit) {
		return D6
	}
	var e *fastcodec.Error
	if !errors.As(err, &e) || e.Offset < 0 || e.Offset > len(body) {
		return NoRule
	}
	switch {
	case errors.Is(e, fastcodec.ErrVarint):
		// Kafka refuses a sixth byte, too. It accepts any fifth one.
		if b := body[e.Offset:]; len(b) >= 5 && 0x0f < b[4] && b[4] < 0x80 {
			return D1
		}
	case errors.Is(e, fastcodec.ErrTagRepeated):
		return D3
	case errors.Is(e, fastcodec.ErrTagSize):
		if isKnownTag(s, m, body, e) {
			return D2
		}
	case isCompactLength(s, m, e):
		if n, size := fastcodec.ConsumeUvarint(body[e.Offset:]); size > 0 && n > math.MaxInt32 {
			return D1
		}
	}
	return NoRule
}

// AcceptanceRule returns the rule by which kafkawire may accept a body that Kafka refuses.
func AcceptanceRule(s *schema.Message, m *layout.Message, body []byte) Rule {
	found := false
	_, err := m.Walk(body, LeafFunc(func(n *layout.Node) {
		if n.Kind == layout.UnknownTag && len(n.Path) > 0 {
			in := structAt(s, n.Path[:len(n.Path)-1])
			found = found || in != nil && tagOf(in, uint32(n.Value)) != nil
		}
	}))
	if err != nil || !found {
		return NoRule
	}
	return D4
}

// TextRule returns D5 if a string in an accepted body isn't UTF-8. Kafka reads and writes
// another string then, and JSON can't represent it.
func TextRule(m *layout.Message, body []byte) Rule {
	rule := NoRule
	m.Walk(body, LeafFunc(func(n *layout.Node) {
		if n.Kind == layout.String && !utf8.Valid(n.Content) {
			rule = D5
		}
	}))
	return rule
}

// tagSection is the name of a tagged field section in error paths.
const tagSection = "tagged_fields"

// isCompactLength reports whether e is about a compact length or count, or a tag count.
func isCompactLength(s *schema.Message, m *layout.Message, e *fastcodec.Error) bool {
	n := e.Path.Len()
	if !m.Flexible() || n == 0 {
		return false
	}
	last := e.Path.At(n - 1)
	if last.Name == tagSection {
		return errors.Is(e, fastcodec.ErrCount)
	}
	in := structAt(s, steps(e.Path)[:n-1])
	if in == nil {
		return false
	}
	for _, f := range in.Fields {
		if f.Name == last.Name && f.Versions.Has(m.Version()) {
			return f.Array && last.Index < 0 || f.Type == schema.String || f.Type == schema.Bytes || f.Type == schema.Records
		}
	}
	return false
}

// isKnownTag reports whether e, an error about the size of a tagged field, is about one
// that the version knows.
func isKnownTag(s *schema.Message, m *layout.Message, body []byte, e *fastcodec.Error) bool {
	n := e.Path.Len()
	if n == 0 || e.Path.At(n-1).Name != tagSection {
		return n > 0 // the value doesn't have the size: the path ends with the field's name
	}
	in := structAt(s, steps(e.Path)[:n-1])
	// The size exceeds the remaining bytes. The tag number precedes it, directly after the
	// last node that was read.
	last := lastNode{body: body}
	_, _ = m.Walk(body, &last)
	number, size := fastcodec.ConsumeUvarint(body[last.end:])
	if in == nil || size <= 0 {
		return false
	}
	f := tagOf(in, number)
	return f != nil && f.Tagged.Has(m.Version())
}

// lastNode is a visitor that notes where the last node ended.
type lastNode struct {
	body []byte
	end  int
}

func (l *lastNode) Open(n *layout.Node) {
	if n.Kind == layout.TagSection {
		_, size := fastcodec.ConsumeUvarint(l.body[n.Offset:])
		l.end = n.Offset + size
	}
}

func (l *lastNode) Leaf(n *layout.Node) { l.end = n.Offset + n.Size }

func (l *lastNode) Close(*layout.Node) {}

// LeafFunc is a visitor that is called for leaves only.
type LeafFunc func(n *layout.Node)

func (f LeafFunc) Open(*layout.Node)   {}
func (f LeafFunc) Close(*layout.Node)  {}
func (f LeafFunc) Leaf(n *layout.Node) { f(n) }

// tagOf returns the tagged field that has a number in any version of a struct, or nil.
func tagOf(s *schema.Struct, number uint32) *schema.Field {
	for _, f := range s.Fields {
		if f.IsTagged() && uint32(f.Tag) == number {
			return f
		}
	}
	return nil
}

// structAt returns the struct that a path leads to, or nil.
func structAt(m *schema.Message, path []fastcodec.PathStep) *schema.Struct {
	s := m.Root
	for _, step := range path {
		var inner *schema.Struct
		for _, f := range s.Fields {
			if f.Name == step.Name {
				inner = f.Struct
			}
		}
		if s = inner; s == nil {
			return nil
		}
	}
	return s
}

func steps(p fastcodec.Path) []fastcodec.PathStep {
	all := make([]fastcodec.PathStep, p.Len())
	for i := range all {
		all[i] = p.At(i)
	}
	return all
}
