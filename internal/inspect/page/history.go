package page

import (
	"fmt"

	"github.com/kafkawire/kafkawire/internal/schema"
)

// revision says what is new in a version of an API.
type revision struct {
	version  int16
	releases string // of Kafka that serve the version
	changes  []change
}

// change is a difference between the fields of two versions.
type change struct{ mark, field, note string } // the note begins with a space

// addHistory adds a table of revisions.
func (d *document) addHistory(all []revision) {
	if len(all) == 0 {
		return
	}
	d.add(`<details open id="history">
<summary>Changes in all versions</summary>
<table>
<thead><tr><th>Version<th>Served by<th>Changes</thead>
<tbody>
`)
	for i, r := range all {
		if i == 0 {
			d.add("<tr><td>v%s<td>%s<td>\n", r.version, r.releases)
			continue
		}
		d.add(`<tr><td><a href="#v=%s&amp;with=%s">v%s</a><td>%s<td>`, r.version, r.version-1, r.version, r.releases)
		for i, c := range r.changes {
			d.add("%s<span>%s <code>%s</code>%s</span>", markup(", ").when(i > 0), c.mark, c.field, c.note)
		}
		d.add("%s\n", markup("the same fields").when(len(r.changes) == 0))
	}
	d.add("</tbody>\n</table>\n</details>\n")
}

// history returns the revisions of an API, the oldest first.
func history(api *schema.API) []revision {
	var all []revision
	valid := api.Messages[0].Valid
	for v := valid.Min; v <= valid.Max; v++ {
		r := revision{version: v, releases: releases(api.Name, v)}
		if v > valid.Min {
			if api.Messages[0].Flexible.Min == v {
				r.changes = append(r.changes, change{"~", "", " compact lengths and tagged fields"})
			}
			for _, m := range api.Messages {
				r.add(m.Root, m.Name)
			}
		}
		all = append(all, r)
	}
	return all
}

// add adds the changes to the fields of a struct at a path. The fields of a new struct aren't
// listed.
func (r *revision) add(s *schema.Struct, path string) {
	for _, f := range s.Fields {
		name := path + "." + f.Name
		now, before := f.Versions.Has(r.version), f.Versions.Has(r.version-1)
		null, nullBefore := f.Nullable.Has(r.version), f.Nullable.Has(r.version-1)
		switch {
		case now && !before:
			r.changes = append(r.changes, change{"+", name, ""})
		case before && !now:
			r.changes = append(r.changes, change{"−", name, ""})
		case null && !nullBefore:
			r.changes = append(r.changes, change{"~", name, " can be null"})
		case nullBefore && !null:
			r.changes = append(r.changes, change{"~", name, " is never null"})
		}
		if now && before && f.Struct != nil {
			r.add(f.Struct, name)
		}
	}
}

// releases says which releases of Kafka serve a version of an API.
func releases(api string, v int16) string {
	names, served := schema.Releases()
	first, last := -1, -1
	for i, r := range served[api] {
		if r.Has(v) {
			if first < 0 {
				first = i
			}
			last = i
		}
	}
	newest := len(names) - 1
	switch {
	case first < 0:
		return "no release, unless unstable versions are enabled"
	case first == 0 && last == newest:
		return fmt.Sprintf("Kafka %s to %s", names[0], names[newest])
	case last == newest:
		return "since Kafka " + names[first]
	case first == 0:
		return "until Kafka " + names[last]
	}
	return fmt.Sprintf("Kafka %s to %s", names[first], names[last])
}
