package page

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Index writes the list of all APIs.
func (p *Pages) Index(w io.Writer) error {
	names, served := schema.Releases()
	var d document
	d.add(`<header>
<h1>The Kafka protocol, byte by byte</h1>
<p>Clients and servers send each other requests and responses. Each API is one kind of request, known by its key, and has versions. Choose one to see its bytes.</p>
</header>
<form id="controls" hidden>
<label>Find <input type="search" name="find" placeholder="name, key or field, such as TopicId" autocomplete="off"></label>
`)
	addChoice(&d, "Served by Kafka", "release", names, names[len(names)-1])
	d.add(`</form>
<p class="key cells"><a class="served">4</a> served by this release <a>0</a> only by older releases, or by none <a class="flexible served">9</a> compact lengths and tagged fields from here on</p>
<p id="found" role="status"></p>
<main>
<table id="list">
<thead><tr><th>Key<th>API<th>What it does<th>Versions</thead>
<tbody>
`)
	fields := map[string][][2]any{} // by name: numbers of the APIs that have the field, and versions
	row := 0
	for key := range fastcodec.APIKeys() {
		api, err := schema.ByKey(int16(key))
		if err != nil {
			return err
		}
		d.add(`<tr><td>%s<td><a href="%s.html">%s</a><td class="about">%s<td class="cells">`, api.Key, api.Name, api.Name, capital(p.words.API(api)))
		flexible, ok := key.FlexibleFrom()
		valid := api.Messages[0].Valid
		for v := valid.Min; v <= valid.Max; v++ {
			var in []string // releases that serve the version
			for i, r := range served[api.Name] {
				if r.Has(v) {
					in = append(in, names[i])
				}
			}
			first := ok && v == flexible
			d.add(`<a href="%s.html#v=%s" data-served="%s"%s title="v%s: %s%s">%s</a>`, api.Name, v, strings.Join(in, " "),
				markup(` class="flexible"`).when(first), v, releases(api.Name, v), markup("; flexible from here on").when(first), v)
		}
		d.add("\n")
		for name, r := range fieldVersions(api) {
			fields[name] = append(fields[name], [2]any{row, r.String()})
		}
		row++
	}
	d.add("</tbody>\n</table>\n</main>\n")
	if err := d.addData(fields); err != nil {
		return err
	}
	return d.write(w, "All APIs", p.site, listScript)
}

// fieldVersions returns the versions of an API that have a field of a name, anywhere in its
// messages.
func fieldVersions(api *schema.API) map[string]schema.Versions {
	fields := map[string]schema.Versions{}
	for _, m := range api.Messages {
		for _, f := range fieldsOf(m, nil) {
			r, ok := fields[f.Name]
			if !ok {
				r = schema.None
			}
			fields[f.Name], _ = r.Join(f.Versions)
		}
	}
	return fields
}

// Errors writes the list of error codes.
func (p *Pages) Errors(w io.Writer) error {
	var d document
	d.add(`<header>
<h1>Error codes</h1>
<p>What a response means by its ErrorCode, and often what to do about it. After a retriable error, a later attempt can succeed, but the request may have to change.</p>
</header>
<form id="controls" hidden>
<label>Find <input type="search" name="find" placeholder="code, name or word" autocomplete="off"></label>
</form>
<p id="found" role="status"></p>
<main>
<table id="list">
<thead><tr><th>Code<th>Name<th><th>What it means</thead>
<tbody>
`)
	for _, c := range schema.ErrorCodes() {
		d.add(`<tr id="%s"><td>%s<td><code>%s</code><td>%s<td class="about">%s`+"\n", c.Code, c.Code, c.Name, markup("retriable").when(c.Retriable), capital(c.Description))
	}
	d.add("</tbody>\n</table>\n</main>\n")
	return d.write(w, "Error codes", p.site, listScript)
}

// codecFile is made by "make atlas".
const codecFile = "codec.js"

// WriteAtlas writes a folder with a page for each API, an index of them, and pages of error
// codes, headers and record batches. If the folder has a codecFile, the pages draw pasted bytes.
func (p *Pages) WriteAtlas(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	_, err := os.Stat(filepath.Join(dir, codecFile))
	p.site = site{atlas: true, codec: err == nil}
	type file struct {
		name  string
		write func(io.Writer) error
	}
	files := []file{
		{"index", p.Index},
		{"errors", p.Errors},
		{"records", p.Records},
		{"headers", p.Headers},
	}
	for key := range fastcodec.APIKeys() {
		api, err := schema.ByKey(int16(key))
		if err != nil {
			return err
		}
		files = append(files, file{api.Name, func(w io.Writer) error { return p.Message(w, api.Messages[0], -1) }})
	}
	var text bytes.Buffer
	for _, f := range files {
		text.Reset()
		if err := f.write(&text); err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
		if err := os.WriteFile(filepath.Join(dir, f.name+".html"), text.Bytes(), 0o644); err != nil {
			return err
		}
	}
	return nil
}
