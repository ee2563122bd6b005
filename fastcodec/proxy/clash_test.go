// Functions and edits that would replace each other, or never run.

package proxy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// panicText returns what f panics with, or "".
func panicText(f func()) (text string) {
	defer func() {
		if cause := recover(); cause != nil {
			text = fmt.Sprint(cause)
		}
	}()
	f()
	return ""
}

func TestFunctionThatWouldReplaceAnotherPanics(t *testing.T) {
	const produce, fetch = fastcodec.Produce, fastcodec.Fetch
	for _, x := range []struct {
		first, second fastcodec.APIKey
		want          string
	}{
		{produce, produce, "for Produce already"},
		{AnyAPI, produce, "for AnyAPI"},
		{produce, AnyAPI, "for AnyAPI"},
		{AnyAPI, AnyAPI, "for AnyAPI"},
		{produce, fetch, ""},
	} {
		var h Handler
		h.HandleRequest(x.first, func(*Request) {})
		h.HandleResponse(x.first, func(*Response) {})
		for _, got := range []string{
			panicText(func() { h.HandleRequest(x.second, func(*Request) {}) }),
			panicText(func() { h.HandleResponse(x.second, func(*Response) {}) }),
		} {
			if (got == "") != (x.want == "") || !strings.Contains(got, x.want) {
				t.Errorf("%v, then %v: got the panic %q, want %q", x.first, x.second, got, x.want)
			}
		}
	}
}

func TestFunctionsRunUnlessRemovedAndCannotChangeInUse(t *testing.T) {
	var called []string
	noting := func(name string) func(*Request) { return func(*Request) { called = append(called, name) } }
	first, second := new(Handler), handle(AnyAPI, noting("removed"))
	first.HandleRequest(fastcodec.ListGroups, noting("first"))
	second.HandleRequest(AnyAPI, nil)
	second.HandleRequest(fastcodec.ListGroups, noting("second"))
	all := Chain(Chain(first, nil), second)
	all.HandleRequest(fastcodec.ListGroups, noting("third"))
	newTrial(t, newProxy(t, Options{Handler: all})).ask(fastcodec.ListGroups, 0, new(fastcodec.Raw))
	if want := []string{"first", "second", "third"}; !slices.Equal(called, want) {
		t.Errorf("called %q, want %q", called, want)
	}

	ofServer := new(Handler)
	if _, err := NewServer(ServerOptions{Options: Options{Handler: ofServer}, Listen: ":0", Bootstrap: []string{"broker.invalid:9092"}}); err != nil {
		t.Fatal(err)
	}
	chained := new(Handler)
	Chain(chained)
	for i, h := range []*Handler{first, second, all, ofServer, chained} {
		if got := panicText(func() { h.HandleResponse(fastcodec.Produce, func(*Response) {}) }); !strings.Contains(got, "after New") {
			t.Errorf("Handler %d: got the panic %q", i, got)
		}
	}
	newProxy(t, Options{Handler: Chain(all)}) // it can still serve another Proxy
}

func TestChainKeepsTheRulesOfAVariableThatIsReused(t *testing.T) {
	refuses := func(r *Request) { r.Refuse(fastcodec.CodePolicyViolation, "") }
	reused := *handle(fastcodec.Produce, refuses)
	policy := Chain(&reused)
	reused = Handler{}
	reused.HandleRequest(fastcodec.Produce, func(*Request) {})
	own := handle(fastcodec.Produce, refuses)
	*own = *Chain(handle(fastcodec.Produce, func(*Request) {}), own)
	for name, h := range map[string]*Handler{"reused": Chain(&reused, policy), "assigned to its own Handler": own} {
		c := newTrial(t, newProxy(t, Options{Handler: h}))
		if c.ask(fastcodec.Produce, 13, produceTo(t, ownID)); len(c.seen) > 0 {
			t.Errorf("%s: the rule is gone", name)
		}
	}
}

// Setting a field can't panic.
func TestChainNeedsALoginWheneverSASLWasSet(t *testing.T) {
	for _, x := range []struct{ before, after bool }{{false, false}, {true, false}, {false, true}} {
		h := &Handler{SASL: x.before}
		all := Chain(Chain(h), handle(fastcodec.ListGroups, func(*Request) {}))
		*h = Handler{SASL: x.after}
		c := newTrial(t, newProxy(t, Options{Handler: all}))
		c.try(fastcodec.ListGroups, 0, new(fastcodec.Raw))
		if served := len(c.seen) > 0; served == (x.before || x.after) {
			t.Errorf("%+v: a client without a login is served: %v", x, served)
		}
	}
}

func TestClientsEditsAreAddedToTheSharedOnesOrEndTheConnection(t *testing.T) {
	exclaims := inAllTopics(func(r records.Record, e *records.Edit) { e.ReplaceValue(fmt.Appendf(nil, "%s!", r.Value())) })
	masksFetched := rewrite.Edits{Records: rewrite.Records{Response: masks}}
	prefix := rewrite.Prefix("a.")
	for name, x := range map[string]struct {
		shared, own     rewrite.Edits
		stored, fetched string
		clash           string
	}{
		"other direction":     {shared: masksFetched, own: rewrite.Edits{Records: rewrite.Records{Request: exclaims}}, stored: "[a.own=plain!]", fetched: "a1=*****"},
		"only options":        {shared: masksFetched, own: rewrite.Edits{Records: rewrite.Records{Strict: true}}, stored: "[a.own=plain]", fetched: "a1=*****"},
		"other field":         {shared: masksFetched, own: rewrite.Edits{Groups: prefix}, stored: "[a.own=plain]", fetched: "a1=*****"},
		"shared for requests": {shared: rewrite.Edits{Records: rewrite.Records{Request: exclaims}}, own: masksFetched, stored: "[a.own=plain!]", fetched: "a1=*****"},
		"two masks":           {shared: masksFetched, own: masksFetched, clash: "Records.Response"},
		"hiding and a prefix": {shared: rewrite.Edits{Topics: onSecrets(rewrite.Hide)}, own: rewrite.Edits{Topics: prefix}, clash: "Topics"},
		"groups":              {shared: rewrite.Edits{Groups: prefix}, own: rewrite.Edits{Groups: prefix}, clash: "Groups"},
		"transactions":        {shared: rewrite.Edits{Transactions: prefix}, own: rewrite.Edits{Transactions: prefix}, clash: "Transactions"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTrial(t, newProxy(t, Options{Edits: x.shared, EditsFor: func(*Session) (rewrite.Edits, error) { return x.own, nil }}))
			c.try(fastcodec.Produce, 13, produceTo(t, ownID))
			if x.clash != "" {
				if c.err == nil || !strings.Contains(c.err.Error(), x.clash) || len(c.seen) > 0 {
					t.Errorf("the broker got %d requests; error %v", len(c.seen), c.err)
				}
				return
			}
			if got := fmt.Sprint(c.storedValues()); got != x.stored {
				t.Errorf("stored %s, want %s; error %v", got, x.stored, c.err)
			}
			newFetchTrial(c, fastcodec.Fetch, 15).fetch(0, ownID).wantFetched(x.fetched)
		})
	}
}

func TestNewServerRefusesEditsThatItWouldIgnore(t *testing.T) {
	names, ids := rewrite.Prefix("a."), rewrite.IDs{Response: func(id int64) int64 { return id }}
	editsFor := func(*Session) (rewrite.Edits, error) { return rewrite.Edits{}, nil }
	brokers := []string{"broker.invalid:9092"}
	with := func(e rewrite.Edits) Options { return Options{Edits: e} }
	for name, x := range map[string]struct {
		options ServerOptions
		want    string
	}{
		"addresses":            {ServerOptions{Options: with(hideAddresses), Bootstrap: brokers}, "Advertise"},
		"node ids":             {ServerOptions{Options: with(rewrite.Edits{Brokers: ids}), Bootstrap: brokers}, ""},
		"node ids twice":       {ServerOptions{Options: with(rewrite.Edits{Brokers: ids}), Bootstrap: brokers, BrokerOffset: 100}, "BrokerOffset"},
		"cluster's id":         {ServerOptions{Options: with(rewrite.Edits{Clusters: names}), Bootstrap: brokers}, ""},
		"cluster's id twice":   {ServerOptions{Options: with(rewrite.Edits{Clusters: names}), Bootstrap: brokers, ClusterID: "id"}, "ClusterID"},
		"no brokers, mask":     {ServerOptions{Options: with(rewrite.Edits{Records: rewrite.Records{Response: masks}})}, "without Bootstrap"},
		"no brokers, names":    {ServerOptions{Options: with(rewrite.Edits{Groups: names})}, "without Bootstrap"},
		"no brokers, ids":      {ServerOptions{Options: with(rewrite.Edits{Producers: ids})}, "without Bootstrap"},
		"no brokers, EditsFor": {ServerOptions{Options: Options{EditsFor: editsFor}}, "without Bootstrap"},
		"no brokers, options":  {ServerOptions{Options: with(rewrite.Edits{Records: rewrite.Records{Strict: true}, Versions: rewrite.Versions{NamesOnly: true}})}, ""},
	} {
		x.options.Listen, x.options.Handler = ":0", handle(fastcodec.Metadata, func(*Request) {})
		s, err := NewServer(x.options)
		if (err == nil) != (x.want == "") || (s == nil) == (err == nil) || !strings.Contains(fmt.Sprint(err), x.want) {
			t.Errorf("%s: got the error %v, want %q", name, err, x.want)
		}
	}
}

func TestOptionsOfRecordsApplyWithoutBrokers(t *testing.T) {
	req := produceToBoth(t)
	req.Topics = req.Topics[:1]
	var b records.Builder
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(records.Zstd)
	b.Begin(h)
	b.Append(1, nil, make([]byte, 1<<20))
	req.Topics[0].Partitions[0].Records, _ = b.Finish()
	edits := handle(fastcodec.Produce, func(r *Request) { r.EditRecords(masks) })
	stores := handle(fastcodec.Produce, func(r *Request) { r.Refuse(7, "") })
	for budget, want := range map[int]string{0: "a.own=7", 1000: "a.own=10"} {
		p, err := newStandalone(Options{Handler: Chain(edits, stores), Edits: rewrite.Edits{Records: rewrite.Records{Budget: budget}}})
		if err != nil {
			t.Fatal(err)
		}
		newTrial(t, p).ask(fastcodec.Produce, 12, req).wantResults(want)
	}
}

func TestControllersAPIsNeedBothARangeAndAFunctionForAddresses(t *testing.T) {
	all, addresses := rewrite.Versions{Range: fastcodec.APIKey.Versions}, rewrite.Endpoints{Request: elsewhere}
	keys := []fastcodec.APIKey{fastcodec.Vote, fastcodec.BeginQuorumEpoch, fastcodec.EndQuorumEpoch, fastcodec.FetchSnapshot, fastcodec.UpdateRaftVoter, fastcodec.Envelope}
	for name, x := range map[string]struct {
		edits  rewrite.Edits
		served bool
	}{
		"Range":     {rewrite.Edits{Versions: all}, false},
		"addresses": {rewrite.Edits{Endpoints: addresses}, false},
		"both":      {rewrite.Edits{Versions: all, Endpoints: addresses}, true},
	} {
		p := newProxy(t, Options{Edits: x.edits})
		for _, key := range keys {
			c := newTrial(t, p)
			c.answersJSON(fmt.Sprintf(`{"apiKeys":[{"apiKey":%d}]}`, key))
			offer := c.ask(fastcodec.APIVersions, 0, new(fastcodec.Raw))
			offered := strings.Contains(jsonOf(t, offer.frame(1), offer.key, 0), `"apiKey":`)
			q := parcel{t: t, key: key}
			q.body = q.layout().AppendSmallest(nil)
			c.fromClient(q.frame(2))
			if forwarded := len(c.toBroker) > 0; offered != x.served || forwarded != x.served {
				t.Errorf("%s, %v: offered %v, forwarded %v; error %v", name, key, offered, forwarded, c.err)
			}
		}
	}
}

func TestServerWithoutBrokersCanBeAController(t *testing.T) {
	c, _ := startStandalone(t, Options{Handler: handle(fastcodec.Vote, func(r *Request) { r.Answer(&fastcodec.Raw{42}) })})
	equal(t, "response", ask(t, c, request(fastcodec.Vote, 0, 1, "me", 0)), []byte{0, 0, 0, 1, 0, 42})
}

func TestProxyThatEditsAddressesHidesThemInConfigs(t *testing.T) {
	for name, x := range map[string]struct {
		edits rewrite.Edits
		shown int
	}{
		"addresses":  {hideAddresses, 0},
		"only names": {rewrite.Edits{Groups: rewrite.Prefix("a.")}, 2},
	} {
		c := newTrial(t, newProxy(t, Options{Edits: x.edits}))
		c.broker = func(q parcel) []byte {
			return encoded(t, &describeconfigs.ResponseData{Results: []describeconfigs.ResponseResultData{{
				ResourceType: fastcodec.ConfigResourceBroker, ResourceName: []byte("0"), Configs: []describeconfigs.ResponseConfigData{
					{Name: []byte("advertised.listeners"), Value: []byte("PLAINTEXT://broker.internal:9092")},
					{Name: []byte("controller.quorum.voters"), Value: []byte("1@broker.internal:9093")},
					{Name: []byte("log.dirs"), Value: []byte("/data")},
				}}}}, q.version)
		}
		got := string(c.ask(fastcodec.DescribeConfigs, 4, new(describeconfigs.NewRequestData())).body)
		if strings.Count(got, "broker.internal") != x.shown || !strings.Contains(got, "/data") {
			t.Errorf("%s: the client gets %q", name, got)
		}
	}
}
