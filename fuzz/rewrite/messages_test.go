// The messages, and what their schemas say about each field.

package rewrite

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// message is one version of a request, a response or an embedded message.
type message struct {
	*conform.Message
	key      fastcodec.APIKey
	response bool
}

// mark says that a field can contain a kind of name or id.
type mark struct {
	kind string
	schema.Condition
}

// A meaning holds the schema's marks for one version of a field.
type meaning struct {
	*schema.Field
	marks []mark
}

// These are set once, by loadMessages.
var (
	messages []*message                // requests and responses
	byName   = map[string][]*message{} // all versions, in order
	meanings = map[*conform.Field]meaning{}
	alike    [][]*message // for each kind of editable field, the messages that have one
	// firstByID has the first version of an API that Versions.NamesOnly rules out.
	firstByID = map[fastcodec.APIKey]int16{fastcodec.ShareGroupHeartbeat: 0}
)

func loadMessages() {
	groups := map[string][]*message{}
	for _, c := range must(conform.Messages()) {
		m := &message{c, fastcodec.APIKey(c.Schema.API.Key), c.Schema.Kind == schema.Response}
		byName[c.Schema.Name] = append(byName[c.Schema.Name], m)
		kinds := m.loadFields()
		if m.key < 0 {
			continue
		}
		messages = append(messages, m)
		for kind := range kinds {
			groups[kind] = append(groups[kind], m)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(groups)) {
		alike = append(alike, groups[kind])
	}
	delete(firstByID, fastcodec.Metadata)
	delete(firstByID, fastcodec.ConsumerGroupHeartbeat)
}

// loadFields notes the meanings of m's fields, and returns the kinds of those that can be edited.
func (m *message) loadFields() map[string]bool {
	kinds := map[string]bool{}
	for naive, s := range m.Structs {
		for _, f := range slices.Concat(naive.Fields, naive.Tags) {
			means := meaning{Field: s.Fields[slices.IndexFunc(s.Fields, func(g *schema.Field) bool { return g.Name == f.Name })]}
			for _, e := range means.Entities {
				if e.Versions.Has(m.Version) {
					c := must(schema.ParseCondition(e.Condition))
					means.marks = append(means.marks, mark{e.Kind, c})
					kinds[fmt.Sprint(m.response, f.Type, f.Array, c.Form, c.Field, means.Role)] = true
				}
			}
			meanings[f] = means
			if means.Endpoint != schema.NotEndpoint {
				kinds[fmt.Sprint("address", m.response, f.Type, len(m.Naive.Tags) > 0)] = true
			}
			if means.Role == schema.RoleAPIKey || means.NullMeansAll(m.Version) {
				kinds[fmt.Sprint("list", means.Role, m.Flexible())] = true
			}
			if _, found := firstByID[m.key]; !found && !m.response && means.Role == schema.RoleTopicID {
				firstByID[m.key] = m.Version
			}
		}
	}
	return kinds
}

// randomMessage favors messages with a rare kind of field.
func randomMessage(r *rand.Rand) *message {
	if r.IntN(5) == 0 {
		return testenv.Pick(r, messages...)
	}
	return testenv.Pick(r, testenv.Pick(r, alike...)...)
}

// request returns the request that m answers.
func (m *message) request() *message {
	all := byName[strings.TrimSuffix(m.Schema.Name, "Response")+"Request"]
	return all[m.Version-all[0].Version]
}

// scope is the value of a struct, with the structs that enclose it.
type scope struct {
	*conform.Struct
	value *conform.Value
	outer *scope
}

// find returns the innermost field that matches, or nil. It ignores tagged fields.
func (s *scope) find(matches func(*conform.Field) bool) *conform.Value {
	for ; s != nil; s = s.outer {
		if i := slices.IndexFunc(s.Fields, matches); i >= 0 {
			return &s.value.Fields[i]
		}
	}
	return nil
}

func (s *scope) get(names ...string) *conform.Value {
	return s.find(func(f *conform.Field) bool { return slices.Contains(names, f.Name) })
}

func (s *scope) address(part schema.Endpoint) *conform.Value {
	return s.find(func(f *conform.Field) bool { return meanings[f].Endpoint == part })
}

// elements returns the elements of an array of structs.
func (s *scope) elements(name string) (all []*scope) {
	i := slices.IndexFunc(s.Fields, func(f *conform.Field) bool { return f.Name == name })
	items := s.value.Fields[i].Items
	for j := range items {
		all = append(all, &scope{s.Fields[i].Struct, &items[j], s})
	}
	return all
}

func (m *message) root(v *conform.Value) *scope { return &scope{Struct: m.Naive, value: v} }

// hasRecords reports whether s is a partition of Produce, Fetch or ShareFetch.
func hasRecords(s *conform.Struct) bool {
	return slices.ContainsFunc(s.Fields, func(f *conform.Field) bool { return f.Name == "Records" })
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
