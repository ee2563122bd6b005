package layout

import (
	"errors"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// fuzzBodies fuzzes the bodies of some kinds of messages, from a small one of each.
func fuzzBodies(f *testing.F, check func(*testing.T, *conform.Message, []byte), kinds ...schema.Kind) {
	all, err := conform.Messages()
	if err != nil {
		f.Fatal(err)
	}
	var messages []*conform.Message
	for _, m := range all {
		if slices.Contains(kinds, m.Schema.Kind) {
			if small := m.Naive.Small(); m.Version == m.Schema.Valid.Max {
				f.Add(uint16(len(messages)), m.Naive.Write(&small, nil))
			}
			messages = append(messages, m)
		}
	}
	f.Fuzz(func(t *testing.T, which uint16, body []byte) { check(t, messages[int(which)%len(messages)], body) })
}

// FuzzNames compares names, error codes and topic ids with those of the naive reader.
func FuzzNames(f *testing.F) {
	fuzzBodies(f, func(t *testing.T, m *conform.Message, body []byte) {
		if err := m.CheckNames(body); err != nil {
			t.Fatalf("%s: %v", m.Layout.Show(body), err)
		}
	}, schema.Request, schema.Response)
}

// FuzzRefusal refuses any request. The response has to be well-formed and to carry the code.
func FuzzRefusal(f *testing.F) {
	fuzzBodies(f, func(t *testing.T, m *conform.Message, body []byte) {
		key, _ := m.Layout.Key()
		refusal, err := layout.AppendRefusal(nil, key, m.Version, body, fastcodec.CodePolicyViolation, "no")
		if _, malformed := m.Layout.Check(body); (malformed == nil) != (err == nil || err == layout.ErrNoRefusal || errors.Is(err, fastcodec.ErrFrameSize)) {
			t.Fatalf("%s: %v", m.Layout.Show(body), err)
		}
		if err != nil {
			return
		}
		response, _ := layout.For(key, true, m.Version)
		refused := false
		for r := range response.ErrorCodes(refusal) {
			refused = refused || r.Code == fastcodec.CodePolicyViolation
		}
		if end, err := response.Check(refusal); err != nil || end != len(refusal) || !refused {
			t.Fatalf("%s: %s", m.Layout.Show(body), response.Show(refusal))
		}
	}, schema.Request)
}
