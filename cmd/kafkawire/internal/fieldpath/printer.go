package fieldpath

import (
	"bufio"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/show"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Printer prints the values at a path, one per line.
type Printer struct {
	text     string
	path     fieldPath
	out      *bufio.Writer
	messages map[string]message // those so far

	known   bool  // a message has the path
	inBody  bool  // the current frame's body has it
	lack    error // of the first message that has it only in other versions
	partial bool  // the last response with the path has a cursor for a further page

	inRecords bool  // a message in records has the path
	unread    error // of the first records that are damaged or beyond a limit
}

// message is what a Printer knows of a message in all its versions.
type message struct {
	name     string
	fields   []*schema.Field
	outer    []string        // the path of the records field that has it, or nil
	path     fieldPath       // the rest of the Printer's path, or nil if that leads elsewhere
	versions schema.Versions // that have the path
}

// Parse parses the value of -path.
func Parse(text string) (*Printer, error) {
	path, err := parse(text)
	return &Printer{text: text, path: path, messages: map[string]message{}}, err
}

// Print prints the values in a frame up to its fault, and returns that.
func (p *Printer) Print(out *bufio.Writer, f *capture.Frame) error {
	p.out = out
	if f.Message != nil {
		p.inBody = p.see(p.lookUp(f.Message.Name()), f.Message.Version())
	}
	return f.Walk(visitor{p})
}

var errPage = errors.New("the response is only one page of several; send its nextCursor, which JSON shows, as the cursor of another request")

// Err returns an error if the values so far may not be all that the path stands for.
func (p *Printer) Err() error {
	switch {
	case p.lack != nil:
		return p.lack
	case !p.known:
		return p.errUnknown()
	case p.inRecords && p.unread != nil:
		return fmt.Errorf("values may be missing: %w", p.unread)
	case p.partial:
		return errPage
	}
	return nil
}

func (p *Printer) errUnknown() error {
	return fmt.Errorf("no version of these messages has %s; the nearest is %s", p.text, p.path.nearest(p.messages))
}

// InResponseHeader reports whether the header of responses has the path.
func (p *Printer) InResponseHeader() bool { return !p.lookUp("ResponseHeader").versions.Empty() }

// InAnyGuess reports whether one of the guesses about a frame has a value at the path.
func (p *Printer) InAnyGuess(f *capture.Frame) bool {
	v := finder{path: p.path}
	for _, g := range f.Guesses {
		guess := layout.Frame{Data: f.Data, Response: g.Response, Key: g.Key, Version: g.Version, Topics: f.Topics}
		_, _ = guess.Walk(&v) // the values before a fault count too
	}
	return v.found
}

// finder is a visitor that looks for a value at a path.
type finder struct {
	path  fieldPath
	found bool
}

func (v *finder) Open(n *layout.Node) { v.Leaf(n) }
func (v *finder) Close(*layout.Node)  {}
func (v *finder) Leaf(n *layout.Node) { v.found = v.found || v.path.selects(n) }

// CheckAPI returns an error if no response of an API has the path.
func (p *Printer) CheckAPI(key fastcodec.APIKey) error {
	if p.lookUp(key.String()+"Response").versions.Empty() && !p.InResponseHeader() {
		return p.errUnknown()
	}
	return nil
}

// CheckResponse returns an error if an API's response has the path only in other versions.
func (p *Printer) CheckResponse(key fastcodec.APIKey, version int16) error {
	return p.check(p.lookUp(key.String()+"Response"), version)
}

// check returns an error if a message has the path only in other versions.
func (p *Printer) check(m message, version int16) error {
	if m.versions.Empty() || m.versions.Has(version) && m.path.in(m.fields, version) {
		return nil
	}
	if m.versions.Has(version) {
		return fmt.Errorf("%s v%d lacks %s, which v%d has", m.name, version, p.text, m.versions.Max)
	}
	return fmt.Errorf("%s v%d lacks %s, which is only in versions %v", m.name, version, p.text, m.versions)
}

// lookUp returns the message with a name. outer leads to the records field that has it, if any.
func (p *Printer) lookUp(name string, outer ...fastcodec.PathStep) message {
	key := name
	if len(outer) > 0 {
		key += outer[0].Name // the same message can be in Produce and in Fetch
	}
	m, seen := p.messages[key]
	if seen {
		return m
	}
	m = message{name: name, versions: schema.None}
	for _, step := range outer {
		m.outer = append(m.outer, step.Name)
	}
	if of, err := schema.ByName(name); err == nil { // else it is the size prefix, or of an unknown API
		m.fields = of.Root.Fields
		if m.path = p.path.after(m.outer); m.path != nil {
			m.versions = m.path.versions(of)
		}
	}
	p.messages[key] = m
	return m
}

// see notes a message in a frame, and reports whether some version of it has the path.
func (p *Printer) see(m message, version int16) bool {
	if m.versions.Empty() {
		return false
	}
	p.known = true
	if p.lack == nil {
		p.lack = p.check(m, version)
	}
	return true
}

// cursor is the field of a response that says where its next page begins.
const cursor = "NextCursor"

type visitor struct{ *Printer }

func (v visitor) Open(n *layout.Node) { v.Leaf(n) }
func (v visitor) Close(*layout.Node)  {}

var errLimit = errors.New("a frame has more records than explain reads; the command records lists all")

func (v visitor) Leaf(n *layout.Node) {
	if v.unread == nil {
		v.unread = capture.DamageAt(n)
	}
	switch {
	case n.Kind == layout.Rest && n.Name == "more":
		v.unread = cmp.Or(v.unread, errLimit)
	case n.Kind == layout.Part:
		v.part(n)
	case n.Kind == layout.Struct && v.inBody && n.Name == cursor:
		v.partial = !n.Null && !strings.EqualFold(v.path[0].Name, cursor)
	case v.path.selects(n):
		v.known = true // also a field of a header whose version is unknown
		v.out.Write(append(appendPlain(v.out.AvailableBuffer(), n), '\n'))
	}
}

// part sees a frame, its header, or a message in its records. Their types end with their version.
// That of the body doesn't, but the frame has the same name.
func (v visitor) part(n *layout.Node) {
	number, ok := strings.CutPrefix(strings.TrimPrefix(n.Type, "message "), "v")
	if !ok {
		return
	}
	version, _ := strconv.ParseInt(number, 10, 16) // package layout has printed it
	switch has := v.see(v.lookUp(n.Name, n.Path...), int16(version)); {
	case n.Depth == 0:
		v.inBody = has
	case len(n.Path) > 0 && has:
		v.inRecords = true
	}
}

// appendPlain appends a value as scripts want it.
func appendPlain(dst []byte, n *layout.Node) []byte {
	switch {
	case n.Null:
		return append(dst, "null"...)
	case n.Kind == layout.String:
		return show.AppendPrintable(dst, n.Content, false)
	case n.Kind == layout.Bytes || n.Kind == layout.Records:
		return hex.AppendEncode(dst, n.Content)
	}
	dst = n.AppendValue(dst)
	if name := n.Meaning(); name != "" {
		dst = append(append(dst, ' '), name...)
	}
	return dst
}
