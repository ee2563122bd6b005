package schema

import (
	_ "embed"
	"fmt"
	"iter"
	"slices"
	"strings"
)

//go:embed glossary.txt
var glossaryText string

//go:embed errors.txt
var errorsText string

// Descriptions describes the parts of the protocol. A description has no capital
// letter at the start and no full stop at the end, and continues a sentence:
//
//	Produce | appends records to partitions            API
//	ProduceRequest | carries records from a producer   message
//	TopicProduceData is | a topic, with the records    struct
//	Acks is | the acknowledgement to wait for ...      field, with Verb
//
// The methods return "" if there is no entry.
type Descriptions map[string]string

// Glossary reads glossary.txt, which describes all APIs, messages, structs and
// fields.
func Glossary() Descriptions {
	d := Descriptions{}
	var path [3]string
	for line := range strings.Lines(glossaryText) {
		name, text, _ := strings.Cut(strings.TrimSpace(line), ": ")
		if name == "" || name[0] == '#' {
			continue
		}
		depth := min(len(line)-len(strings.TrimLeft(line, " ")), 4) / 2
		path[depth] = name
		if text != "" { // without a description, a struct only groups its fields
			d[strings.Join(path[:depth+1], ".")] = text
		}
	}
	return d
}

// API returns the description of an API or internal topic.
func (d Descriptions) API(a *API) string { return d.first(apiKeys(a)) }

// Message returns the description of a message.
func (d Descriptions) Message(m *Message) string { return d.first(messageKeys(m)) }

// Struct returns the description of struct s of message m.
func (d Descriptions) Struct(m *Message, s *Struct) string { return d.first(structKeys(m, s)) }

// Field returns the description of field f of struct s of message m. For a field of the
// message itself, s is m.Root.
func (d Descriptions) Field(m *Message, s *Struct, f *Field) string {
	return d.first(fieldKeys(m, s, f))
}

// RefusesNull reports whether the description of a field says "null is invalid": the encoding
// allows null, but brokers refuse it. Such a field can still have the mark "usual null", so that
// a forgotten value is an error rather than an empty setting.
func (d Descriptions) RefusesNull(m *Message, s *Struct, f *Field) bool {
	return strings.Contains(d.Field(m, s, f), "null is invalid")
}

// Missing returns the keys of all entries that apis need and glossary.txt lacks.
func (d Descriptions) Missing(apis []*API) []string {
	var missing []string
	for keys := range allKeys(apis) {
		if d.first(keys) == "" {
			missing = append(missing, keys[0])
		}
	}
	return missing
}

// Verb returns the verb between a field's name and its description: "Acks is",
// "Topics are", "StatesFilter holds", "IsInternal reports". The name can differ
// from f.Name.
func Verb(name string, f *Field) string {
	switch {
	case f.Type == Bool && !f.Array:
		return "reports" // the description begins with "whether"
	case !f.Array && f.Type != Records:
		return "is"
	case strings.HasSuffix(name, "s") && name != "Status":
		return "are"
	}
	return "holds"
}

// ErrorCode describes one of Kafka's error codes.
type ErrorCode struct {
	Code        int16
	Name        string // Kafka's: "NOT_CONTROLLER"
	Retriable   bool   // whether Kafka's exception is a RetriableException
	Description string // the meaning and any remedy, in the form of Descriptions
}

// ErrorCodes reads errors.txt, which lists all error codes in ascending order.
func ErrorCodes() []ErrorCode {
	var all []ErrorCode
	for line := range strings.Lines(errorsText) {
		head, text, ok := strings.Cut(strings.TrimSpace(line), ": ")
		if !ok || head[0] == '#' {
			continue
		}
		e := ErrorCode{Description: text}
		var retriable string
		fmt.Sscan(head, &e.Code, &e.Name, &retriable)
		e.Retriable = retriable == "retriable"
		all = append(all, e)
	}
	return all
}

// first returns the description of the first key that has one.
func (d Descriptions) first(keys []string) string {
	for _, key := range keys {
		if text := d[key]; text != "" {
			return text
		}
	}
	return ""
}

// The functions below return the keys under which the glossary can describe
// something, the most specific key first.

func apiKeys(a *API) []string {
	if a.Key < 0 {
		return []string{a.Name}
	}
	return []string{fmt.Sprintf("api %d", a.Key)}
}

func messageKeys(m *Message) []string { return []string{m.Name} }

func structKeys(m *Message, s *Struct) []string {
	if s == m.Root {
		return messageKeys(m)
	}
	return []string{m.Name + ".struct " + s.Name, "struct " + s.Name}
}

func fieldKeys(m *Message, s *Struct, f *Field) []string {
	var keys []string
	for _, key := range structKeys(m, s) {
		keys = append(keys, key+"."+f.Name)
	}
	return append(keys, f.Name)
}

// allKeys yields the keys of every API, message, struct and field.
func allKeys(apis []*API) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		for _, a := range apis {
			if (a.Key >= 0 || a.isTopic()) && !yield(apiKeys(a)) {
				return
			}
			for _, m := range a.Messages {
				for _, s := range slices.Concat([]*Struct{m.Root}, m.Structs) {
					if !yield(structKeys(m, s)) {
						return
					}
					for _, f := range s.Fields {
						if !yield(fieldKeys(m, s, f)) {
							return
						}
					}
				}
			}
		}
	}
}
