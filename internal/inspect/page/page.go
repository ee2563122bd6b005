// Package page draws the messages of Kafka's protocol, and single frames, as HTML pages. A
// page is one file that needs no network.
//
// The style sheet and the scripts are in assets. A script gets the bytes and nodes of frames as
// JSON, and the fields of messages from their tables.
package page

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Pages draws pages.
type Pages struct {
	words    schema.Descriptions
	examples examples
	site     site
}

// New returns a Pages. It reads the captures that are part of the program.
func New() (*Pages, error) {
	x, err := recorded()
	return &Pages{words: schema.Glossary(), examples: x}, err
}

// view is a page that shows bytes and their fields.
type view struct {
	Title    string
	Facts    []string
	Versions []int16  // to choose from
	First    int16    // the version that is shown first
	Kinds    []string // of frames of a version, or ways to read a frame, to choose from
	Compare  []int16  // versions to compare with
	Tables   []table
	History  []revision
	Data     data
	words    schema.Descriptions
}

// table lists the fields of a message.
type table struct {
	Name   string
	Fields []field
}

// data is what the script gets.
type data struct {
	Labels labels            `json:"labels"`
	Errors map[string]string `json:"errors"` // descriptions of error codes, by name
	Frames [][]frame         `json:"frames"` // of each message
}

// addTable adds the table of a message or of recordsTable, if it isn't there and the schema
// has it.
func (v *view) addTable(name string) {
	if slices.ContainsFunc(v.Tables, func(t table) bool { return t.Name == name }) {
		return
	}
	if name == recordsTable {
		v.Tables = append(v.Tables, table{name, recordFields()})
	} else if m, err := schema.ByName(name); err == nil {
		v.Tables = append(v.Tables, table{name, fieldsOf(m, v.words)})
	}
}

// The kinds of frames of a message.
const (
	exampleKind  = "example"
	smallestKind = "smallest"
)

// Message writes the page of a message, and of those that belong to it: a request and its
// response, the key and the value of a record. It shows a version first, or the one with
// recorded bytes if version is negative.
func (p *Pages) Message(w io.Writer, m *schema.Message, version int16) error {
	switch {
	case version < 0:
		version = p.examples.best(m)
	case !m.Valid.Has(version):
		return fastcodec.VersionError(m.Name, version, m.Valid.Min, m.Valid.Max)
	}
	if key := fastcodec.APIKey(m.API.Key); key >= 0 {
		facts := []string{capital(p.words.API(m.API)), fmt.Sprintf("API key %d, sent to %s", key, receivers(key)), flexibility(key)}
		return p.messages(w, m.API.Name, facts, version, m.API.Messages)
	}
	both := slices.DeleteFunc(slices.Clone(m.API.Messages), func(other *schema.Message) bool { return other.Record != m.Record })
	return p.messages(w, m.Name, []string{capital(p.words.Message(m))}, version, both)
}

// Headers writes the page of the headers.
func (p *Pages) Headers(w io.Writer) error {
	request, err := schema.ByName("RequestHeader")
	if err != nil {
		return err
	}
	response, err := schema.ByName("ResponseHeader")
	if err != nil {
		return err
	}
	return p.messages(w, "Headers", []string{
		"They begin each request and response",
		"The latest ones go with the flexible versions of an API, and the ones before them with the others",
		"Only the response of ApiVersions always has version 0",
	}, request.Valid.Max, []*schema.Message{request, response})
}

// addFrame adds a frame to the last message, and the tables of its nodes.
func (v *view) addFrame(f frame, nodes []layout.Node) {
	f.Size, f.Bytes = len(f.Bytes), f.Bytes[:min(len(f.Bytes), maxBytes)]
	if len(nodes) > maxNodes {
		f.Fault = strings.TrimSpace(fmt.Sprintf("The page has only the first %d fields. %s", maxNodes, f.Fault))
		nodes = nodes[:maxNodes]
	}
	if v.Data.Errors == nil {
		v.Data.Errors = map[string]string{}
	}
	f.Nodes = v.Data.tree(nodes)
	last := len(v.Data.Frames) - 1
	v.Data.Frames[last] = append(v.Data.Frames[last], f)
	for _, n := range nodes {
		switch {
		case n.Kind == layout.Records:
			v.addTable(recordsTable)
		case n.Kind == layout.Part && n.Depth != 1: // not a part of a frame, but a message
			v.addTable(n.Name)
		}
	}
}

// messages writes a page with messages in all their versions.
func (p *Pages) messages(w io.Writer, title string, facts []string, first int16, all []*schema.Message) error {
	v := &view{Title: title, Facts: facts, First: first, Kinds: []string{exampleKind, smallestKind}, words: p.words}
	for _, m := range all {
		v.Data.Frames = append(v.Data.Frames, nil)
		for n := m.Valid.Min; n <= m.Valid.Max; n++ {
			if !slices.Contains(v.Versions, n) {
				v.Versions = append(v.Versions, n)
			}
			if err := p.addVersion(v, m, n); err != nil {
				return err
			}
		}
	}
	if all[0].API.Key >= 0 {
		v.History = history(all[0].API)
	}
	v.Compare = v.Versions
	return v.write(w, p.site)
}

// addVersion adds the frames of a message at a version.
func (p *Pages) addVersion(v *view, m *schema.Message, version int16) error {
	example, origin, err := p.examples.frame(m, version)
	if err != nil {
		return err
	}
	compiled, err := layout.Named(m.Name, version)
	if err != nil {
		return err
	}
	smallest, err := frameOf(m, version, 0, []byte{}, compiled.AppendSmallest(nil))
	if err != nil {
		return err
	}
	for _, f := range []frame{
		{Version: version, Kind: exampleKind, Origin: origin, Bytes: example},
		{Version: version, Kind: smallestKind, Origin: "one element in each array, and no other value", Bytes: smallest},
	} {
		var nodes []layout.Node
		if key := fastcodec.APIKey(m.API.Key); key < 0 {
			nodes, err = compiled.Nodes(f.Bytes)
		} else {
			nodes, _, err = layout.Frame{Data: f.Bytes, Response: m.Kind == schema.Response, Key: key, Version: version}.Nodes()
		}
		if err != nil {
			return err
		}
		v.addFrame(f, nodes)
	}
	return nil
}

// capital returns a description with a capital letter.
func capital(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

// flexibility says which versions of an API are flexible, and what that means.
func flexibility(key fastcodec.APIKey) string {
	from, ok := key.FlexibleFrom()
	if !ok {
		return "No version is flexible: lengths have a fixed size, and there are no tagged fields"
	}
	which := "All versions"
	if from > 0 {
		which = fmt.Sprintf("Version %d and later", from)
	}
	return which + " are flexible: a length n is written as the uvarint n+1, and each struct ends with tagged fields"
}

func receivers(key fastcodec.APIKey) string {
	switch {
	case key.OnBroker() && key.OnController():
		return "brokers and controllers"
	case key.OnController():
		return "controllers"
	}
	return "brokers"
}
