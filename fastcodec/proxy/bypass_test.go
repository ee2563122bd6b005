package proxy

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestHandlerThatEditsOnlyOneKindOfFetchGetsOneWarning(t *testing.T) {
	edit := func(r *Response) { r.EditRecords(masks) }
	count := func(*Response) {}
	for i, key := range bothFetches {
		other := bothFetches[1-i]
		edits := onResponses(edit, key)
		with := func(second fastcodec.APIKey, f func(*Response)) *Handler {
			h := onResponses(edit, key)
			h.HandleResponse(second, f)
			return h
		}
		editsOne := func(r *Response) {
			if r.Key() == key {
				edit(r)
			}
		}
		refuses := onResponses(edit, key)
		refuses.HandleRequest(other, func(r *Request) { r.Refuse(fastcodec.CodeTopicAuthorizationFailed, "") })
		hidden := rewrite.Edits{Versions: rewrite.Versions{Hide: []fastcodec.APIKey{other}}}
		const never, atTheEdit, atRecords = "never", "at the edit", "at unedited records"
		for name, x := range map[string]struct {
			options Options
			warns   string
		}{
			"alone":                   {Options{Handler: edits}, atTheEdit},
			"with Permit":             {Options{Handler: Chain(refusingWhile(new(bool))["Permit"], edits)}, atTheEdit},
			"with Authorize":          {Options{Handler: Chain(refusingWhile(new(bool))["Authorize"], edits)}, atTheEdit},
			"with a log of all":       {Options{Handler: Chain(onResponses(count, AnyAPI), edits)}, atTheEdit},
			"with a count of both":    {Options{Handler: Chain(edits, onResponses(count, key, other))}, atTheEdit},
			"with other edits":        {Options{Handler: Chain(edits, onResponses(edit, key, other))}, atTheEdit},
			"with a log of requests":  {Options{Handler: Chain(handle(other, func(*Request) {}), edits)}, atTheEdit},
			"with a count of other":   {Options{Handler: Chain(onResponses(count, other), edits)}, atRecords},
			"its AnyAPI only counts":  {Options{Handler: with(AnyAPI, count)}, atRecords},
			"AnyAPI edits only one":   {Options{Handler: onResponses(editsOne, AnyAPI)}, atRecords},
			"its AnyAPI edits":        {Options{Handler: with(AnyAPI, edit)}, never},
			"both in one Handler":     {Options{Handler: with(other, edit)}, never},
			"AnyAPI":                  {Options{Handler: onResponses(edit, AnyAPI)}, never},
			"two Handlers":            {Options{Handler: Chain(edits, onResponses(edit, other))}, never},
			"two that test the topic": {Options{Handler: Chain(edits, onResponses(ifOwnTopic(t, func(r *Response, _ fastcodec.UUID) { edit(r) }), other))}, never},
			"the other is refused":    {Options{Handler: refuses}, never},
			"the other is hidden":     {Options{Handler: edits, Edits: hidden}, never},
			"Edits.Records":           {Options{Edits: rewrite.Edits{Records: rewrite.Records{Response: masks}}}, never},
		} {
			c, log := loggedTrial(t, x.options)
			fetch := func(key fastcodec.APIKey, ids ...fastcodec.UUID) {
				_, highest, _ := key.Versions()
				newFetchTrial(c, key, highest).fetch(0, ids...)
			}
			want := func(when string, warned bool) {
				if n := log.count("clients may read records unedited"); n > 1 || (n == 1) != warned {
					t.Errorf("%v, %s: %d warnings %s, want one %s", key, name, n, when, x.warns)
				}
			}
			fetch(key, ownID)
			want("after the edit", x.warns == atTheEdit)
			if x.options.Edits.Versions.Hide != nil {
				continue
			}
			_, highest, _ := other.Versions()
			c.broker = func(q parcel) []byte { return q.served().body }
			c.ask(other, highest, (&fetchTrial{key: other}).request(0, ownID))
			want("after a partition without records", x.warns == atTheEdit)
			for range 2 {
				fetch(other, ownID)
				fetch(key, ownID)
				want("after records", x.warns != never)
			}
			if x.warns != never && log.count("but not those of "+other.String()) != 1 {
				t.Errorf("%v, %s: log %q", key, name, log.b.String())
			}
		}
	}
}
