package fieldpath

import (
	"bufio"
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
	messages map[string]message // those so far, by name

	known   bool  // a message has the path
	inBody  bool  // the current frame's body has it
	lack    error // of the first message that has it only in other versions
	partial bool  // the last response with the path has a cursor for a further page
}

// message is what a Printer knows of a message in all its versions.
type message struct {
	fields   []*schema.Field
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
		p.inBody = p.see(f.Message.Name(), f.Message.Version())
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
	case p.partial:
		return errPage
	}
	return nil
}

func (p *Printer) errUnknown() error {
	return fmt.Errorf("no version of these messages has %s; the nearest is %s", p.text, p.path.nearest(p.messages))
}

// InResponse reports whether some version of the body of an API's response has the path.
func (p *Printer) InResponse(key fastcodec.APIKey) bool {
	return !p.lookUp(key.String() + "Response").versions.Empty()
}

// CheckAPI returns an error if no response of an API has the path.
func (p *Printer) CheckAPI(key fastcodec.APIKey) error {
	if !p.InResponse(key) && p.lookUp("ResponseHeader").versions.Empty() {
		return p.errUnknown()
	}
	return nil
}

// CheckResponse returns an error if an API's response has the path only in other versions.
func (p *Printer) CheckResponse(key fastcodec.APIKey, version int16) error {
	return p.check(key.String()+"Response", version)
}

// check returns an error if a message has the path only in other versions.
func (p *Printer) check(name string, version int16) error {
	m := p.lookUp(name)
	if m.versions.Empty() || m.versions.Has(version) && p.path.in(m.fields, version) {
		return nil
	}
	if m.versions.Has(version) {
		return fmt.Errorf("%s v%d lacks %s, which v%d has", name, version, p.text, m.versions.Max)
	}
	return fmt.Errorf("%s v%d lacks %s, which is only in versions %v", name, version, p.text, m.versions)
}

func (p *Printer) lookUp(name string) message {
	m, seen := p.messages[name]
	if !seen {
		m.versions = schema.None
		if of, err := schema.ByName(name); err == nil { // else it is the size prefix, or of an unknown API
			m = message{of.Root.Fields, p.path.versions(of)}
		}
		p.messages[name] = m
	}
	return m
}

// see notes a message in a frame, and reports whether some version of it has the path.
func (p *Printer) see(name string, version int16) bool {
	if p.lookUp(name).versions.Empty() {
		return false
	}
	p.known = true
	if p.lack == nil {
		p.lack = p.check(name, version)
	}
	return true
}

// cursor is the field of a response that says where its next page begins.
const cursor = "NextCursor"

type visitor struct{ *Printer }

func (v visitor) Open(n *layout.Node) { v.Leaf(n) }
func (v visitor) Close(*layout.Node)  {}

func (v visitor) Leaf(n *layout.Node) {
	switch {
	case n.Kind == layout.Part:
		v.part(n)
	case n.Kind == layout.Struct && v.inBody && n.Name == cursor:
		v.partial = !n.Null && !strings.EqualFold(v.path[0].Name, cursor)
	case v.path.selects(n):
		v.known = true // also a field of a message in records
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
	if has := v.see(n.Name, int16(version)); n.Depth == 0 {
		v.inBody = has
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
