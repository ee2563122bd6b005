package schema

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// loadAll returns all APIs, headers, data messages and internal topics.
func loadAll(t *testing.T) []*API {
	t.Helper()
	apis, err := Load()
	if err != nil {
		t.Fatal(err)
	}
	return append(apis, loadTopics(t)...)
}

func TestGlossaryDescribesEverythingOnce(t *testing.T) {
	d, apis := Glossary(), loadAll(t)
	for _, key := range d.Missing(apis) {
		t.Errorf("glossary.txt lacks %s", key)
	}
	used := map[string]bool{}
	for keys := range allKeys(apis) {
		keys = slices.DeleteFunc(keys, func(key string) bool { return d[key] == "" })
		if len(keys) == 0 {
			continue
		}
		used[keys[0]] = true
		if len(keys) > 1 && d[keys[0]] == d[keys[1]] {
			t.Errorf("%s repeats the description of %s", keys[0], keys[1])
		}
	}
	for _, key := range slices.Sorted(maps.Keys(d)) {
		if !used[key] {
			t.Errorf("%s describes nothing", key)
		}
	}
	entries := 0
	for line := range strings.Lines(glossaryText) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' && strings.Contains(line, ": ") {
			entries++
		}
	}
	if entries != len(d) {
		t.Errorf("%d entries, but only %d different keys", entries, len(d))
	}
}

func TestGlossaryOffersNullOnlyWhereItIsLegal(t *testing.T) {
	d, null := Glossary(), regexp.MustCompile(`\bnull\b`)
	for _, a := range loadAll(t) {
		for _, m := range a.Messages {
			for _, s := range slices.Concat(m.Structs, []*Struct{m.Root}) {
				for _, f := range s.Fields {
					text := d.Field(m, s, f)
					if null.MatchString(text) && f.Nullable.And(f.Versions).And(m.Valid).Empty() {
						t.Errorf("%s %s %s can't be null, but is %q", m.Name, s.Name, f.Name, text)
					}
				}
			}
		}
	}
}

func TestErrorCodesAreComplete(t *testing.T) {
	name, text := regexp.MustCompile(`^[A-Z]+(_[A-Z]+)*$`), regexp.MustCompile(`^[a-zA-Z].*[^.]$`)
	for i, e := range ErrorCodes() {
		if int(e.Code) != i-1 || !name.MatchString(e.Name) || !text.MatchString(e.Description) || len(e.Description) > 140 {
			t.Errorf("errors.txt, entry %d: %+v", i, e)
		}
	}
}

// TestGlossaryContinuesSentences checks the form that glossary.txt promises.
func TestGlossaryContinuesSentences(t *testing.T) {
	d := Glossary()
	noun := regexp.MustCompile(`^(the|a|an|all|any) `)
	verb := regexp.MustCompile(`^([a-z]+s,?|told|moved) `)
	check := func(form *regexp.Regexp, what, text string) {
		if !form.MatchString(text) || len(text) > 140 || strings.HasSuffix(text, ".") ||
			strings.Join(strings.Fields(text), " ") != text {
			t.Errorf("%s: %s (%d characters)", what, text, len(text))
		}
	}
	for _, a := range loadAll(t) {
		check(verb, a.Name, d.API(a))
		for _, m := range a.Messages {
			check(verb, m.Name, d.Message(m))
			for _, s := range append(m.Structs, m.Root) {
				if s != m.Root {
					check(noun, m.Name+" "+s.Name, d.Struct(m, s))
				}
				for _, f := range s.Fields {
					form := noun
					if Verb(f.Name, f) == "reports" {
						form = regexp.MustCompile(`^whether `)
					}
					check(form, m.Name+" "+s.Name+" "+f.Name, d.Field(m, s, f))
					if f.Name == "Name" && d.Field(m, s, f) == d["Name"] && len(f.Entities) == 0 {
						t.Errorf("%s %s Name isn't the name of a topic", m.Name, s.Name)
					}
				}
			}
		}
	}
}
