package check

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/show"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/all"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
	"github.com/kafkawire/kafkawire/internal/jsonline"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// verdict is the result of Kafka's reader for a body.
type verdict struct {
	accepted bool
	left     int             // number of trailing bytes
	values   json.RawMessage // the fields
	again    []byte          // the fields as Kafka writes them; nil if it can't
}

func verdictIn(l *capture.Line) (w verdict) {
	if w.accepted = jsonline.Get[bool](l.Object, "accepted"); !w.accepted {
		l.Text("error")
		return w
	}
	w.left, w.values = l.Int("left"), l.Nested("body")
	if l.Has("againError") && !l.Has("again") {
		l.Text("againError")
	} else {
		w.again = l.Hex("again")
	}
	return w
}

// judged compares the result for a body with Kafka's verdict.
func (v *Verifier) judged(f *capture.Frame) error {
	l, m, version, body, want := f.Line, f.Message, f.Version, f.Data, verdictIn(f.Line)
	l.Text("name")
	l.Text("change")
	if l.Err != nil {
		return l.Err
	}
	if m == nil {
		v.opaque++
		return nil
	}
	c := v.codec(m, f.Response)
	typed := c.View.Parse(body, version)
	_, generic := m.Check(body)
	err := v.agree(typed, generic)
	switch {
	case generic == nil && want.accepted && errors.Is(typed, fastcodec.ErrIndexLimit): // a layout needs no index
		v.verdict++
		v.rules[verify.D6]++
	case (typed == nil) != (generic == nil):
		v.problem("verdict", err)
	case (err == nil) != want.accepted:
		return v.differs(m, body, err, &want)
	case err != nil:
		v.verdict++
	default:
		v.verdict++
		v.accepted(m, c, body, &want)
	}
	return nil
}

// differs checks that a rule allows the verdict on a body to differ from Kafka's.
func (v *Verifier) differs(m *layout.Message, body []byte, err error, want *verdict) error {
	s, schemaErr := schema.ByName(m.Name())
	if schemaErr != nil {
		return schemaErr
	}
	rule := verify.NoRule
	if err != nil {
		rule = verify.RefusalRule(s, m, body, err)
		err = fmt.Errorf("Kafka accepts it: %w", err)
	} else {
		rule = verify.AcceptanceRule(s, m, body)
		err = errors.New("Kafka refuses it, and it has no tag of another version")
	}
	if rule == verify.NoRule {
		v.problem("verdict", err)
		return nil
	}
	v.verdict++
	v.rules[rule]++
	v.sameAgain(m, want)
	return nil
}

// accepted checks the values of a body that both accept.
func (v *Verifier) accepted(m *layout.Message, c *all.Codec, body []byte, want *verdict) {
	left := len(c.View.Trailing())
	if left > 0 {
		v.trailing++
	}
	if left != want.left {
		v.problem("trailing", fmt.Errorf("%s after the last field, body offset %d, not %d as in the reference", show.Count(left, "byte"), len(body)-left, want.left))
	}
	if v.values(m, body, want.values) {
		v.json++
	}
	text := verify.TextRule(m, body)
	if text != verify.NoRule {
		v.rules[text]++
	}
	c.Borrow()
	out, err := c.Data.AppendTo(v.out[:0], m.Version())
	v.out = out
	if err == nil {
		err = v.canonical(m, body, out, left)
	}
	if again := want.again; err == nil && again != nil && text == verify.NoRule { // else Kafka wrote other strings
		if at := firstDifference(out, again); !bytes.Equal(out, again) {
			err = fmt.Errorf("%s: %s, Kafka writes %s", bodyPlace(m, out, at), shownBytes(out, at), shownBytes(again, at))
		} else {
			v.fromStruct++
		}
	}
	if err != nil {
		v.problem("from-struct", err)
	}
	v.sameAgain(m, want)
}

// canonical compares out, which a struct wrote, with the canonical form of the body. left is
// the number of trailing bytes.
func (v *Verifier) canonical(m *layout.Message, body, out []byte, left int) error {
	generic, err := m.AppendCanonical(v.text[:0], body)
	v.text = generic
	if err != nil {
		return err
	}
	generic = generic[:len(generic)-left]
	if at := firstDifference(out, generic); !bytes.Equal(out, generic) {
		return fmt.Errorf("%s: %s, the layout writes %s", bodyPlace(m, out, at), shownBytes(out, at), shownBytes(generic, at))
	}
	return nil
}

// sameAgain checks that the bytes that Kafka wrote have the values that it read.
func (v *Verifier) sameAgain(m *layout.Message, want *verdict) {
	if want.again == nil {
		return
	}
	end, err := m.Walk(want.again, nil)
	if err == nil && end != len(want.again) {
		err = fastcodec.ErrTrailing
	}
	if err == nil {
		err = v.compare(m, want.again, want.values)
	}
	if err != nil {
		v.problem("again", err)
	}
}
