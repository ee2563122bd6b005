package proxy

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletetopics"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestLoginThatClientsCanSkipIsLoggedOnce(t *testing.T) {
	refuses := handle(fastcodec.SaslAuthenticate, func(r *Request) { r.Refuse(fastcodec.CodeSaslAuthenticationFailed, "") })
	b := startBroker(t, answers(func(key fastcodec.APIKey, _ int16, _ []byte) []byte { return loginBody(key) }))
	brokers := []string{b.Addr().String()}
	for name, x := range map[string]struct {
		options   Options
		bootstrap []string
		warnings  int
	}{
		"optional":        {Options{Handler: tellsPrincipal()}, brokers, 1},
		"without brokers": {Options{Handler: tellsPrincipal()}, nil, 1},
		"required":        {Options{Handler: tellsPrincipal(), SASL: true}, brokers, 0},
		"refused":         {Options{Handler: Chain(refuses, tellsPrincipal())}, brokers, 0},
		"at the broker":   {Options{Handler: handle(fastcodec.SaslAuthenticate, func(*Request) {})}, brokers, 0},
	} {
		s, log := startServer(t, ServerOptions{Options: x.options, Bootstrap: x.bootstrap})
		loggedInAt(t, s.Addr())
		loggedInAt(t, s.Addr())
		if n := log.count("set Options.SASL"); n != x.warnings {
			t.Errorf("%s: got %d warnings, want %d", name, n, x.warnings)
		}
		if x.warnings > 0 {
			wantToldPrincipal(t, connect(t, s.Addr()), noPrincipal)
		}
	}
}

func TestEditsThatNeedBrokersAreLogged(t *testing.T) {
	names, same := rewrite.Prefix("a."), func(id int64) int64 { return id }
	for want, o := range map[string]Options{
		"EditsFor":                   {EditsFor: prefixOfUser},
		"Edits.Topics, Edits.Groups": {Edits: rewrite.Edits{Topics: names, Groups: names}},
		"Edits.Transactions":         {Edits: rewrite.Edits{Transactions: names}},
		"Edits.Records":              {Edits: rewrite.Edits{Records: rewrite.Records{Response: masks}}},
		"Edits.Endpoints":            {Edits: hideAddresses},
		"Edits.Clusters":             {Edits: rewrite.Edits{Clusters: names}},
		"Edits.Brokers":              {Edits: rewrite.Edits{Brokers: rewrite.IDs{Request: same}}},
		"Edits.Producers":            {Edits: rewrite.Edits{Producers: rewrite.IDs{Response: same}}},
		"": {Edits: rewrite.Edits{
			Versions: rewrite.Versions{NamesOnly: true, Range: clientVersions},
			Records:  rewrite.Records{NoMarkers: true},
		}},
	} {
		o.Handler = tellsPrincipal()
		s, log := startServer(t, ServerOptions{Options: o})
		wantToldPrincipal(t, connect(t, s.Addr()), noPrincipal)
		n := log.count("WARN")
		if want == "" && n > 0 || want != "" && (n != 1 || log.count("never calls "+want+":") != 1) {
			t.Errorf("got the log %q, want %q", log.b.String(), want)
		}
	}
}

// editable is a Request or a Response.
type editable interface {
	Body() []byte
	Parse(fastcodec.Message) error
	EditRecords(rewrite.RecordsFunc)
	Replace(fastcodec.Appender)
	Hold() func()
}

// playEdits makes a call per word. Replace gets the body as the function has last read it.
func playEdits(r editable, calls string, parse func() fastcodec.Appender) {
	read := parse()
	for call := range strings.FieldsSeq(calls) {
		switch call {
		case "mask":
			r.EditRecords(masks)
		case "keep":
			r.EditRecords(noRecords)
		case "refuse":
			r.EditRecords(refusingRecords(fastcodec.CodeInvalidRecord))
		case "wait":
			r.EditRecords(func(rewrite.Topic) func(records.Record, *records.Edit) {
				r.Hold()
				return nil
			})
		case "Parse":
			read = parse()
		case "Body":
			read = new(fastcodec.Raw(r.Body()))
		case "Replace":
			r.Replace(read)
		}
	}
}

// playsEdits returns a Handler that makes the calls for Produce requests and Fetch responses.
func playsEdits(calls string) *Handler {
	h := handle(fastcodec.Produce, func(r *Request) {
		playEdits(r, calls, func() fastcodec.Appender {
			view, data := new(produce.Request), new(produce.RequestData)
			r.Parse(view)
			view.BorrowTo(data)
			return data
		})
	})
	h.HandleResponse(fastcodec.Fetch, func(r *Response) {
		playEdits(r, calls, func() fastcodec.Appender {
			view, data := new(fetch.Response), new(fetch.ResponseData)
			r.Parse(view)
			view.BorrowTo(data)
			return data
		})
	})
	return h
}

func TestReplaceThatUndoesEditRecordsIsLoggedOnce(t *testing.T) {
	replaces := handle(fastcodec.Produce, func(r *Request) { r.Replace(&produce.RequestData{Acks: 1}) })
	replaces.HandleResponse(fastcodec.Fetch, func(r *Response) { r.Replace(fetchedLogs()) })
	for i, x := range []struct {
		handler  *Handler
		plain    bool // the records pass unedited
		warnings int
	}{
		{playsEdits("mask Replace"), true, 1},
		{playsEdits("refuse Replace"), true, 1},
		{playsEdits("mask keep Replace"), true, 1},
		{playsEdits("wait Replace"), true, 1},
		{playsEdits("wait Parse Replace"), true, 1},
		{playsEdits("keep Replace"), true, 0},
		{playsEdits("Replace mask"), false, 0},
		{playsEdits("mask Parse Replace"), false, 0},
		{playsEdits("mask Body Replace"), false, 0},
		{playsEdits("refuse Parse Replace"), false, 0},
		{Chain(playsEdits("mask"), replaces, playsEdits("mask")), false, 0},
	} {
		c, log := loggedTrial(t, Options{Handler: x.handler})
		for range 2 {
			c = newTrial(t, c.s.proxy)
			c.ask(fastcodec.Produce, 13, produceTo(t, ownID))
			stored := len(c.seen) > 0 && bytes.Contains(c.seen[0].body, []byte("plain"))
			c.broker = func(parcel) []byte { return encoded(t, fetchedLogs(batchOf(t, "plain")), 12) }
			read := bytes.Contains(c.ask(fastcodec.Fetch, 12, new(fetch.NewRequestData())).body, []byte("plain"))
			if stored != x.plain || read != x.plain {
				t.Errorf("case %d: unedited records were stored: %t, and read: %t; want %t", i, stored, read, x.plain)
			}
		}
		for _, api := range []string{"Produce", "Fetch"} {
			if n := log.count(`Replace has undone EditRecords" error="` + api); n != x.warnings {
				t.Errorf("case %d, %s: got %d warnings, want %d", i, api, n, x.warnings)
			}
		}
	}
}

func TestRefuseNamesThatUndoesAnswerIsLoggedOnce(t *testing.T) {
	const code = fastcodec.CodeTopicAuthorizationFailed
	denied := func(name []byte) fastcodec.ErrorCode {
		if string(name) == othersTopic {
			return code
		}
		return 0
	}
	refuse := func(r *Request) { r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode { return denied(n.Text) }) }
	keep := func(r *Request) { r.RefuseNames(func(layout.Name) fastcodec.ErrorCode { return 0 }) }
	answer := func(r *Request) {
		body := parcel{t, r.Key(), r.Version(), false, r.Body()}.served().body
		r.Answer((*fastcodec.Raw)(&body))
	}
	calls := func(functions ...func(*Request)) *Handler {
		return handle(AnyAPI, func(r *Request) {
			for _, f := range functions {
				f(r)
			}
		})
	}
	edits := func(action rewrite.Action) Options {
		return Options{Edits: rewrite.Edits{Topics: rewrite.Names{Request: func(name, _ []byte) ([]byte, rewrite.Action) {
			if denied(name) != 0 {
				return nil, action
			}
			return nil, rewrite.Keep
		}}}}
	}
	permit := Permit(func(_ *Session, a layout.Action) bool {
		return a.Resource == fastcodec.ACLResourceTopic && denied(a.Name) == 0
	})
	authorize := Authorize(func(_ *Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode { return denied(n.Text) })
	for name, x := range map[string]struct {
		options     Options
		own, others fastcodec.ErrorCode // 7 is the code of an answer
		warnings    int
	}{
		"RefuseNames, Answer": {Options{Handler: calls(refuse, answer)}, code, code, 1},
		"Answer, RefuseNames": {Options{Handler: calls(answer, refuse)}, code, code, 1},
		"no name is refused":  {Options{Handler: calls(keep, answer)}, 7, 7, 0},
		"a later Handler":     {Options{Handler: Chain(calls(refuse), calls(answer))}, 7, code, 0},
		"Permit":              {Options{Handler: Chain(permit, calls(answer))}, 7, code, 0},
		"Authorize":           {Options{Handler: Chain(authorize, calls(answer))}, 7, code, 0},
		"Refuse":              {Options{Handler: calls(func(r *Request) { r.Refuse(code, "") })}, code, code, 0},
		"an edit that hides":  {edits(rewrite.Hide), 7, code, 0},
		"an edit that fails":  {edits(rewrite.Refuse), code, code, 0},
	} {
		t.Run(name, func(t *testing.T) {
			deletion := &deletetopics.RequestData{TopicNames: [][]byte{[]byte(ownTopic), []byte(othersTopic)}}
			want := []string{fmt.Sprintf("%s=%d", ownTopic, x.own), fmt.Sprintf("%s=%d", othersTopic, x.others)}
			slices.Sort(want)
			c, log := loggedTrial(t, x.options)
			for range 2 {
				c = newTrial(t, c.s.proxy)
				for _, response := range []parcel{c.ask(fastcodec.Produce, 9, produceToBoth(t)), c.ask(fastcodec.DeleteTopics, 5, deletion)} {
					if got := slices.Sorted(slices.Values(response.results())); !slices.Equal(got, want) {
						t.Errorf("%v: got %v, want %v", response.key, got, want)
					}
				}
			}
			for _, api := range []string{"Produce", "DeleteTopics"} {
				if n := log.count(`RefuseNames has undone Answer" error="` + api); n != x.warnings {
					t.Errorf("%s: got %d warnings, want %d", api, n, x.warnings)
				}
			}
		})
	}
}
