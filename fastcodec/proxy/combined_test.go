package proxy

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// Authorize refuses some names, Permit or a tenant's edits others.
func TestAllVectorsKeepEachResultWhereSeveralLinksRefuse(t *testing.T) {
	vectors, err := conform.Vectors("vectors")
	if err != nil {
		t.Fatal(err)
	}
	const first, second = fastcodec.CodeTopicAuthorizationFailed, fastcodec.CodeGroupAuthorizationFailed
	authorize := Authorize(func(_ *Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode {
		if denyThird(n) == first {
			return first
		}
		return 0
	})
	permit := Permit(func(_ *Session, a layout.Action) bool { return denyThird(layout.Name{Text: a.Name}) != second })
	prefix := rewrite.Prefix("tenant.")
	names := rewrite.Names{Response: prefix.Response, Request: func(old, scratch []byte) ([]byte, rewrite.Action) {
		if denyThird(layout.Name{Text: old}) == second {
			return nil, rewrite.Hide
		}
		return prefix.Request(old, scratch)
	}}
	for _, h := range []*Handler{authorize, Chain(permit, authorize)} {
		p, merged := newProxy(t, Options{Handler: h, Edits: rewrite.Edits{Topics: names, Groups: names, Transactions: names}}), 0
		for _, v := range vectors {
			sent := parcel{t, v.API, v.Version, false, v.Frame[v.BodyAt:]}
			if v.Response() || p.rules[v.API][v.Version] == refused || !slices.ContainsFunc(sent.names(), func(n layout.Name) bool { return denyThird(n) != 0 }) {
				continue
			}
			if v.API == fastcodec.Metadata && v.Version < 12 && slices.ContainsFunc(sent.names(), onlyID) {
				continue // brokers refuse the whole request, since its response can't have a topic without a name
			}
			for _, n := range sent.names() {
				p.topics.Learn([]byte("tenant."+n.ID.String()), n.ID)
			}
			c := newTrial(t, p)
			got := c.try(v.API, v.Version, (*fastcodec.Raw)(&sent.body))
			if c.err != nil {
				if _, err := layout.AppendRefusal(nil, v.API, v.Version, sent.body, 1, ""); err == nil && !errors.Is(c.err, rewrite.ErrRefused) {
					t.Errorf("%v: %v", &v, c.err)
				}
				continue
			}
			results, want := got.results(), len(sent.served().results())
			nested := v.API == fastcodec.OffsetFetch || v.API == fastcodec.DescribeShareGroupOffsets // a refused group has one
			switch merged += len(c.seen); {
			case bytes.Contains(got.body, []byte("tenant.")):
				t.Errorf("%v: the client sees the prefix", &v)
			case len(c.seen) == 0 && len(results) == 0 && want > 0, len(c.seen) > 0 && len(results) != want && !nested:
				t.Errorf("%v: %d results, want %d: %.200q", &v, len(results), want, strings.Join(results, " "))
			}
		}
		if merged < 100 {
			t.Errorf("only %d requests were forwarded", merged)
		}
	}
}
