package main

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// A name is that of a topic or group. The ids are text, so that a search finds them in any message.
type name struct{ text, id string }

var (
	allowed = name{"alice.allowed", "id-of-allowed..."}
	denied  = name{"bob.denied", "id-of-denied...."}
	other   = name{"alice.other", "id-of-other....."} // fills the fields that aren't under test
)

func (n name) in(body []byte) bool {
	return bytes.Contains(body, []byte(n.text)) || bytes.Contains(body, []byte(n.id))
}

// A site is a field that carries a topic or group.
type site struct {
	path []*schema.Field
	kind string
	when schema.Condition
}

func (s site) String() string {
	var names []string
	for _, f := range s.path {
		names = append(names, f.Name)
	}
	return strings.Join(names, ".")
}

// sites finds them in the schema, not by the code under test.
func sites(in *schema.Struct, version int16, above ...*schema.Field) (all []site) {
	for _, f := range schema.FieldsAt(in, version) {
		path := append(slices.Clip(above), f)
		if f.Struct != nil {
			all = append(all, sites(f.Struct, version, path...)...)
		}
		if f.Role == schema.RoleTopicID {
			all = append(all, site{path: path, kind: "topic"})
		}
		for _, e := range f.Entities {
			when, _ := schema.ParseCondition(e.Condition)
			if f.Type == schema.String && e.Versions.Has(version) && (e.Kind == "topic" || e.Kind == "group") && when.Form != schema.Pattern && when.Form != schema.ConfigValue {
				all = append(all, site{path, e.Kind, when})
			}
		}
	}
	return all
}

// A fixture is a message with given names at one site, and the name fill elsewhere.
type fixture struct {
	*schema.Message
	version int16
	site    site
	names   []name // in the innermost array around the site; without one, only the last
	fill    name   // zero asks for all names
}

func (x fixture) body(t *testing.T) []byte {
	t.Helper()
	m, err := layout.Named(x.Name, x.version)
	if err != nil {
		t.Fatal(err)
	}
	last := x.fill
	if len(x.names) > 0 {
		last = x.names[len(x.names)-1]
	}
	text := x.object(x.Root, x.site.path, last)
	body, err := m.AppendFromJSON(nil, []byte(text))
	if err != nil {
		t.Fatal(err, text)
	}
	return body
}

// object returns a struct as JSON. path leads to the site, which gets the name n.
func (x fixture) object(s *schema.Struct, path []*schema.Field, n name) string {
	var members []string
	for _, f := range schema.FieldsAt(s, x.version) {
		var value string
		switch {
		case len(path) > 0 && f == path[0]:
			value = x.value(f, path[1:], n)
			if f.Array && !slices.ContainsFunc(path[1:], func(f *schema.Field) bool { return f.Array }) && len(x.names) > 1 {
				value = x.value(f, path[1:], x.names[0]) + "," + value
			}
		case len(path) == 1 && isTopic(path[0]) && isTopic(f) && f.Type != path[0].Type:
			if x.Kind == schema.Response { // it has both name and id, a request only one
				value = x.value(f, nil, n)
			} else if f.Nullable.Has(x.version) {
				value = "null"
			}
		case x.fill == name{} && f.NullMeansAll(x.version) && f.Nullable.Has(x.version):
			value = "null"
		case x.fill == name{} && f.EmptyMeansAll(x.version):
		default:
			value = x.value(f, nil, cmp.Or(x.fill, other))
		}
		if value == "" && f.IsTagged() {
			continue
		}
		if value == "" && !f.Array {
			value = cmp.Or(f.Default, zero[f.Type], "0")
		}
		if f.Array && value != "null" {
			value = "[" + value + "]"
		}
		members = append(members, fmt.Sprintf("%q:%s", schema.JSONName(f.Name), value))
	}
	return "{" + strings.Join(members, ",") + "}"
}

var zero = map[schema.Type]string{schema.Bool: "false", schema.String: `""`, schema.Bytes: `""`, schema.Records: `""`,
	schema.UUID: `"AAAAAAAAAAAAAAAAAAAAAA"`, schema.StructType: "null"}

func isTopic(f *schema.Field) bool {
	return !f.Array && (f.Role == schema.RoleTopicID || len(f.Entities) == 1 && f.Entities[0].Kind == "topic")
}

// value returns a field or one of its elements as JSON, or "" for its default.
func (x fixture) value(f *schema.Field, path []*schema.Field, n name) string {
	id := func(n name) string { return base64.RawURLEncoding.EncodeToString([]byte(n.id)) }
	isName := func(e schema.Entity) bool { return e.Kind != "cluster" && !strings.Contains(e.Condition, "as pattern") }
	switch {
	case f.Struct != nil && (len(path) > 0 || !f.IsTagged() && (f.Array || !f.Nullable.Has(x.version))):
		return x.object(f.Struct, path, n)
	case f.Role == schema.RoleTopicID:
		return strconv.Quote(id(n))
	case f.Role == schema.RolePartition:
		return "0"
	case f.Type == schema.String && slices.ContainsFunc(f.Entities, isName):
		if x.site.when.Form == schema.ShareKey {
			return strconv.Quote(n.text + ":" + id(other) + ":0")
		}
		return strconv.Quote(n.text)
	case f.Enum != nil && slices.Contains([]string{"ACLResource", "ConfigResource", "Coordinator"}, f.Enum.Name):
		return x.site.when.Value
	case f.Enum != nil && f.Enum.Name == "Pattern":
		return fmt.Sprint(fastcodec.PatternLiteral)
	case f.Name == "Acks":
		return "1" // 0 would get no response
	}
	return ""
}
