package page

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
)

var (
	//go:embed assets/style.css
	style markup
	//go:embed assets/page.js
	pageScript markup
	//go:embed assets/list.js
	listScript markup
	//go:embed assets/paste.js
	pasteScript markup
)

// markup is text in HTML. Only constants convert to it by themselves, so all other text is
// escaped.
type markup string

// when returns m if a condition is true.
func (m markup) when(condition bool) markup {
	if condition {
		return m
	}
	return ""
}

// withLF returns an asset with LF line ends. Git for Windows checks out a vendored copy with CRLF.
// Browsers drop the CR before they hash a script, and the command escapes it on standard output.
func (m markup) withLF() markup { return markup(strings.ReplaceAll(string(m), "\r\n", "\n")) }

// document is the body of a page.
type document struct{ bytes.Buffer }

// add adds markup in which each %s stands for an argument. Those that aren't markup are
// escaped.
func (d *document) add(format markup, args ...any) {
	for i, arg := range args {
		if _, ok := arg.(markup); !ok {
			args[i] = html.EscapeString(fmt.Sprint(arg))
		}
	}
	fmt.Fprintf(d, string(format), args...)
}

// addData adds a value for the script.
func (d *document) addData(value any) error {
	text, err := json.Marshal(value) // escapes <, > and &
	d.add(`<script type="application/json" id="data">%s</script>`+"\n", markup(text))
	return err
}

// addChoice adds buttons, of which one is pressed. They are hidden if there is no choice.
func addChoice[T comparable](d *document, legend, name string, options []T, pressed T) {
	d.add("<fieldset class=\"choice\"%s>\n<legend>%s</legend>\n", markup(" hidden").when(len(options) <= 1), legend)
	for _, o := range options {
		d.add(`<label><input type="radio" name="%s" value="%s"%s><span>%s</span></label>`+"\n", name, o, markup(" checked").when(o == pressed), o)
	}
	d.add("</fieldset>\n")
}

// site describes the pages around a page.
type site struct {
	atlas bool // its pages link to each other
	codec bool // beside the pages, so that they can draw pasted bytes
}

// write writes a page with a script.
func (d *document) write(w io.Writer, title string, in site, script markup) error {
	allowed := hashOf(script)
	if in.codec {
		// paste.js loads the codec. The pages that the codec draws have page.js.
		allowed += hashOf(pasteScript) + hashOf(pageScript) + " 'strict-dynamic' 'wasm-unsafe-eval'"
	}
	var page document
	page.add(`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; img-src data:; style-src 'unsafe-inline'; script-src%s">
<title>%s - Kafka protocol</title>
<link rel="icon" href="data:,">
<style>%s</style>
</head>
<body>
`, allowed, title, style.withLF())
	if in.atlas {
		page.add(`<nav><a href="index.html">All APIs</a> <a href="errors.html">Error codes</a> <a href="headers.html">Headers</a> <a href="records.html">Records</a>%s</nav>`+"\n",
			markup(` <button id="paste" hidden>Paste your bytes</button>`).when(in.codec))
	}
	page.Write(d.Bytes())
	page.add("<script>%s</script>\n", script.withLF())
	if in.codec {
		page.add(`<dialog id="pasted">
<form method="dialog">
<label>Your bytes <textarea rows="2" spellcheck="false" placeholder="hex, base64, a dump, or a string or list out of code"></textarea></label>
<button>Close</button>
</form>
<p role="status">They stay in this browser.</p>
</dialog>
<script>%s</script>
`, pasteScript.withLF())
	}
	page.add("</body>\n</html>\n")
	_, err := page.WriteTo(w)
	return err
}

// hashOf returns the source expression that allows a script.
func hashOf(script markup) markup {
	hash := sha256.Sum256([]byte(script.withLF()))
	return markup(" 'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) + "'")
}

// write writes the page of a view.
func (v *view) write(w io.Writer, in site) error {
	var d document
	d.add("<header>\n<h1>%s</h1>\n", v.Title)
	if len(v.Facts) > 0 {
		d.add("<p>%s.</p>\n", strings.Join(v.Facts, ". "))
	}
	d.add(`</header>
<noscript><p>With JavaScript, this page also shows the bytes.</p></noscript>

<form id="controls" hidden>
`)
	addChoice(&d, "Version", "v", v.Versions, v.First)
	d.add(`<label%s>compare with <select name="with"><option value="">nothing</option>`, markup(" hidden").when(len(v.Compare) <= 1))
	for _, n := range v.Compare {
		d.add(`<option value="%s">v%s</option>`, n, n)
	}
	d.add("</select></label>\n")
	legend := "Bytes"
	if len(v.Versions) == 0 {
		legend = "Read as" // the bytes are given
	}
	addChoice(&d, legend, "bytes", v.Kinds, v.Kinds[0])
	d.add(`<label class="choice"><input type="checkbox" name="all" value="1" checked><span>lengths and tags</span></label>
</form>
<p id="news" role="status"></p>
<p class="colours"><span class="size">size</span> <span class="header">header</span> <span class="length">length</span> <span class="number">number</span> <span class="text">text</span> <span class="tags">tagged fields</span> <span class="raw">other bytes</span></p>

<main>
`)
	for _, t := range v.Tables {
		d.add(`<details open>
<summary>%s: all fields</summary>
<table data-name="%s">
<thead><tr><th>Field<th>Type<th>Versions<th>Null<th>Meaning</thead>
<tbody>
`, t.Name, t.Name)
		for _, f := range t.Fields {
			d.add(`<tr style="--level:%s" data-compact="%s"><td>%s<td>%s<td>%s<td>%s<td>%s`+"\n", f.Depth, orNothing(f.Compact), f.Name, f.Type, f.Versions, orNothing(f.Null), f.About)
		}
		d.add("</tbody>\n</table>\n</details>\n")
	}
	d.addHistory(v.History)
	d.add("</main>\n")
	if err := d.addData(v.Data); err != nil {
		return err
	}
	return d.write(w, v.Title, in, pageScript)
}

// orNothing returns the text of a range, or "" if it is empty.
func orNothing(r schema.Versions) string {
	if r.Empty() {
		return ""
	}
	return r.String()
}
