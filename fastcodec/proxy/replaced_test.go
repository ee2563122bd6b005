package proxy

import (
	"log"
	"log/slog"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestReplacedFunctionIsLoggedOnce(t *testing.T) {
	defer log.SetOutput(log.Writer())
	pass := func(*Request) {}
	with := func(h *Handler, f func(*Request)) *Handler {
		h.HandleRequest(fastcodec.Fetch, f)
		return h
	}
	thrice := onResponses(ignoreResponse, fastcodec.Fetch, fastcodec.Fetch, fastcodec.Fetch)
	policies := refusingWhile(new(bool))
	for name, x := range map[string]struct {
		handler *Handler
		want    string
	}{
		"response":           {thrice, "HandleResponse was called again for Fetch,"},
		"nested":             {Chain(Chain(thrice), thrice), "HandleResponse was called again for Fetch,"},
		"request":            {with(with(Chain(), pass), pass), "HandleRequest was called again for Fetch,"},
		"AnyAPI":             {onResponses(ignoreResponse, AnyAPI, AnyAPI), "HandleResponse was called again for AnyAPI,"},
		"different keys":     {with(onResponses(ignoreResponse, AnyAPI, fastcodec.Fetch), pass), ""},
		"removed first":      {with(with(handle(fastcodec.Fetch, pass), nil), pass), ""},
		"added to a Chain":   {with(Chain(handle(fastcodec.Fetch, pass)), pass), ""},
		"added to Permit":    {with(policies["Permit"], pass), ""},
		"added to Authorize": {with(policies["Authorize"], pass), ""},
	} {
		logs := map[string]*lines{"New": {}, "with brokers": {}, "without brokers": {}}
		log.SetOutput(logs["New"]) // the default of slog writes there
		newProxy(t, Options{Handler: x.handler})
		o := Options{Handler: Chain(x.handler, handle(fastcodec.Metadata, pass))}
		for how, bootstrap := range map[string][]string{"with brokers": {"broker.invalid:9092"}, "without brokers": nil} {
			logger := slog.New(slog.NewTextHandler(logs[how], nil))
			if _, err := NewServer(ServerOptions{Options: o, Listen: "127.0.0.1:0", Bootstrap: bootstrap, Logger: logger}); err != nil {
				t.Fatal(err)
			}
		}
		for how, got := range logs {
			n := got.count("function was replaced")
			if x.want == "" && n > 0 || x.want != "" && (n != 1 || got.count(x.want) != 1 || got.count("Chain") != 1) {
				t.Errorf("%s, %s: got the log %q, want %q", name, how, got.b.String(), x.want)
			}
		}
	}
}

func TestDroppedSharedFunctionIsLoggedOnce(t *testing.T) {
	keep := func(_, _ []byte) ([]byte, rewrite.Action) { return nil, rewrite.Keep }
	const request, response, both = 1, 2, 3
	names := []rewrite.Names{{}, {Request: keep}, {Response: keep}, {Request: keep, Response: keep}}
	records := []rewrite.Records{{Strict: true}, {Request: masks}, {Response: masks}, {Request: masks, Response: masks}}
	dropped := map[[2]int]string{ // by the shared and the client's functions
		{request, response}: "Request",
		{both, response}:    "Request",
		{response, request}: "Response",
		{both, request}:     "Response",
	}
	for field, edits := range map[string]func(int) rewrite.Edits{
		"Topics":       func(i int) rewrite.Edits { return rewrite.Edits{Topics: names[i]} },
		"Groups":       func(i int) rewrite.Edits { return rewrite.Edits{Groups: names[i]} },
		"Transactions": func(i int) rewrite.Edits { return rewrite.Edits{Transactions: names[i]} },
		"Records":      func(i int) rewrite.Edits { return rewrite.Edits{Records: records[i]} },
	} {
		for shared := range names {
			var own int
			c, got := loggedTrial(t, Options{Edits: edits(shared), EditsFor: func(*Session) (rewrite.Edits, error) { return edits(own), nil }})
			for own = range names {
				got.b.Reset()
				for range 2 {
					newTrial(t, c.s.proxy).ask(fastcodec.ListGroups, 0, new(fastcodec.Raw))
				}
				want, n := dropped[[2]int{shared, own}], got.count("WARN")
				if want == "" && n > 0 || want != "" && (n != 1 || got.count("drops Edits."+field+"."+want+":") != 1) {
					t.Errorf("%s, shared %d, own %d: got the log %q, want %q", field, shared, own, got.b.String(), want)
				}
			}
		}
	}
}
