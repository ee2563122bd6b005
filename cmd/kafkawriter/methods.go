package main

// The methods of each TYPE.

import (
	"fmt"
	"go/types"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
)

// methodNames lists the methods that the output declares.
var methodNames = []string{"APIKey", "MessageName", "AppendTo", "AppendFrame"}

// key returns the expression for the API of a TYPE.
func (o *output) key(t *target) string { return o.codec + "." + schema.GoName(t.message.API.Name) }

// methods writes the methods of a TYPE, after the functions for its stable versions.
func (o *output) methods(t *target) {
	stable := t.message.Valid
	if t.message.API.Unstable {
		stable.Max-- // a later release of the library may write it differently
	}
	// general returns the statement that sets b to a buffer with the body appended, or to nil.
	general := func(buffer string) string {
		return switchOf(stable, func(v int16) string {
			return fmt.Sprintf("b = %s(%s, x)", o.appendFunction(t, t.root, types.NewPointer(t.typ), v), buffer)
		})
	}
	first, tagged := t.message.UsualHeaders()
	o.WriteString(strings.NewReplacer(
		"$TYPE", t.name,
		"$KEY", o.key(t),
		"$NAME", t.message.Name,
		"$SIDE", sideOf(t.message),
		"$HEADERS", fmt.Sprintf("%d, %d, %d", first, tagged, stable.Max),
		"$FALLBACK", t.fallbackName(),
		"$SMALL_BODY\n", switchOf(stable, func(v int16) string { return o.smallCase(t, v, false) }),
		"$SMALL_FRAME\n", switchOf(stable, func(v int16) string { return o.smallCase(t, v, true) }),
		"$BODY\n", general("dst"),
		"$FRAME_BODY\n", general("head"),
		"fastcodec.", o.codec+".",
	).Replace(methodsForm))
}

const methodsForm = `// APIKey returns $KEY.
func (*$TYPE) APIKey() fastcodec.APIKey { return $KEY }

// MessageName returns Kafka's name of the message.
func (*$TYPE) MessageName() string { return "$NAME" }

// AppendTo appends the message's body at the given version to dst. If a field can't be written,
// it returns dst as it was, and an error that names the field. No slice in x may lie in the
// spare capacity of dst.
func (x *$TYPE) AppendTo(dst []byte, version int16) ([]byte, error) {
	$SMALL_BODY
	var b []byte // stays nil if a field can't be written
	$BODY
	if b == nil {
		return $FALLBACK(dst, x, version)
	}
	return b, nil
}

// AppendFrame is like fastcodec.Append$SIDE with x as the body, but faster.
// A local x stays on the stack.
func (x *$TYPE) AppendFrame(dst []byte, h *fastcodec.$SIDEHeaderData) ([]byte, error) {
	version := h.Version
	stored := 0 // the header is written only once, since its fields may lie in dst
	$SMALL_FRAME
	var head []byte
	if stored == 0 {
		head = kwPut$SIDEHeader(dst, h, $KEY, $HEADERS)
	} else {
		head = dst[:len(dst)+stored]
	}
	if head == nil {
		var err error
		if head, err = fastcodec.Append$SIDE(dst, h, kwEmptyBody($KEY)); err != nil {
			return head, err
		}
	}
	var b []byte // stays nil if a field can't be written
	$FRAME_BODY
	if kwPutSize(b, len(dst)) {
		return b, nil
	}
	b, err := x.AppendTo(head, version)
	return kwEndFrame(b, len(dst), err)
}

`

// switchOf returns a switch on the variable version, or "" if no version has statements. Adjacent versions
// share a case if their statements are the same. The newest, which most peers use, are tested first.
func switchOf(all schema.Versions, statements func(version int16) string) string {
	var texts []string // by version
	for v := all.Min; v <= all.Max; v++ {
		texts = append(texts, statements(v))
	}
	var cases code
	for last := len(texts) - 1; last >= 0; {
		first := last
		for first > 0 && texts[first-1] == texts[last] {
			first--
		}
		switch low, high := int(all.Min)+first, int(all.Min)+last; {
		case texts[last] == "":
		case low == high:
			cases.line("case version == %d:\n%s", low, texts[last])
		default:
			cases.line("case version >= %d && version <= %d:\n%s", low, high, texts[last])
		}
		last = first - 1
	}
	if cases.Len() == 0 {
		return ""
	}
	return "switch {\n" + cases.String() + "}\n"
}
