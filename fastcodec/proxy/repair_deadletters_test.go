package proxy

import (
	"bytes"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/alterconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/incrementalalterconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

var deadLetterConfig = []byte("errors.deadletterqueue.topic.name")

// settingDeadLetters returns both requests that give the groups g, h, ... their dead-letter topics.
func settingDeadLetters(topics ...string) []fastcodec.Appender {
	var whole alterconfigs.RequestData
	var incremental incrementalalterconfigs.RequestData
	for i, topic := range topics {
		group, other, value := []byte{'g' + byte(i)}, []byte("other"), []byte("foreign")
		whole.Resources = append(whole.Resources, alterconfigs.RequestResourceData{ResourceType: fastcodec.ConfigResourceGroup, ResourceName: group,
			Configs: []alterconfigs.RequestConfigData{{Name: other, Value: value}, {Name: deadLetterConfig}, {Name: deadLetterConfig, Value: []byte(topic)}}})
		incremental.Resources = append(incremental.Resources, incrementalalterconfigs.RequestResourceData{ResourceType: fastcodec.ConfigResourceGroup, ResourceName: group,
			Configs: []incrementalalterconfigs.RequestConfigData{{Name: deadLetterConfig, Value: []byte(topic)}, {Name: other, Value: value}, {Name: other}, {Name: other}}})
	}
	return []fastcodec.Appender{&whole, &incremental}
}

// permitsAll lets clients set dead-letter configs behind any policy.
var permitsAll = Permit(func(*Session, layout.Action) bool { return true })

// denyingForeign has the Handlers that deny the topic "foreign".
var denyingForeign = []*Handler{
	Authorize(func(_ *Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode {
		if n.Entity == layout.EntityTopic && string(n.Text) == "foreign" {
			return fastcodec.CodeTopicAuthorizationFailed
		}
		return 0
	}),
	Permit(func(_ *Session, a layout.Action) bool { return string(a.Name) != "foreign" }),
}

// withDeadLetterPrefix makes the broker node 2 of three. It has a prefix, or doesn't tell it if that is "denied".
func (c *trial) withDeadLetterPrefix(prefix string) *trial {
	c.broker = func(q parcel) []byte {
		var resp fastcodec.Appender
		switch q.key {
		case fastcodec.Metadata:
			cluster := metadata.NewResponseData()
			cluster.Brokers = []metadata.ResponseBrokerData{{NodeID: 1}, {NodeID: 2}, {NodeID: 3}}
			resp = &cluster
		case fastcodec.DescribeConfigs:
			var configs describeconfigs.ResponseData
			for _, n := range q.names() {
				result := describeconfigs.ResponseResultData{ErrorCode: fastcodec.CodeInvalidRequest}
				if prefix == "denied" {
					result.ErrorCode = fastcodec.CodeClusterAuthorizationFailed
				} else if string(n.Text) == "2" {
					result = describeconfigs.ResponseResultData{Configs: []describeconfigs.ResponseConfigData{{Name: []byte(deadLetterSetting), Value: []byte(prefix)}}}
				}
				configs.Results = append(configs.Results, result)
			}
			resp = &configs
		default:
			return q.served().body
		}
		return encoded(c.t, resp, q.version)
	}
	return c
}

func wantDeadLettersSet(t *testing.T, o Options, brokersPrefix string, sent, forwarded []string, results ...string) {
	t.Helper()
	for i, req := range settingDeadLetters(sent...) {
		for version, highest, _ := req.APIKey().Versions(); version <= highest; version++ {
			c := newTrial(t, newProxy(t, o)).withDeadLetterPrefix(brokersPrefix)
			if got := c.ask(req.APIKey(), version, req).results(); !slices.Equal(slices.Sorted(slices.Values(got)), results) {
				t.Errorf("%v v%d: results %v, want %v", req.APIKey(), version, got, results)
			}
			c.seen = slices.DeleteFunc(c.seen, func(q parcel) bool { return q.key != req.APIKey() })
			if len(c.seen) != min(len(forwarded), 1) {
				t.Fatalf("%v v%d: the broker got %d requests", req.APIKey(), version, len(c.seen))
			}
			if forwarded != nil && !bytes.Equal(c.seen[0].body, encoded(t, settingDeadLetters(forwarded...)[i], version)) {
				t.Errorf("%v v%d: the broker got %q", req.APIKey(), version, c.seen[0].body)
			}
		}
	}
}

func TestDeadLetterTopicGetsThePrefixUnlessBlank(t *testing.T) {
	wantDeadLettersSet(t, Options{Handler: permitsAll, Edits: rewrite.Edits{Topics: rewrite.Prefix("a.")}}, "",
		[]string{"dlq", " dlq\n", "", " "}, []string{"a.dlq", "a.dlq", "", " "}, "g=7", "h=7", "i=7", "j=7")
}

func TestDeadLetterTopicThatTheBrokerWouldNotWriteToIsRefused(t *testing.T) {
	for _, c := range []struct {
		broker, tenant, topic string
		works                 bool
	}{
		{"dlq.", "a.", "dlq.jobs", false}, {"dlq.", "a.", "jobs", false}, {"dead-", "a.", " dead-jobs", false},
		{"dlq.", "dlq.a.", "jobs", true}, {"", "a.", "dlq.jobs", true},
		{"denied", "a.", "dlq.jobs", false}, {"denied", "a.", "jobs", true}, {"denied", "dlq.a.", "dlq.jobs", true},
		{"", "a.", "__jobs", false}, // illegal without the prefix
	} {
		edits := rewrite.Edits{Topics: rewrite.Prefix(c.tenant)}
		for _, o := range []Options{{Handler: permitsAll, Edits: edits}, {Handler: denyingForeign[1], EditsFor: func(*Session) (rewrite.Edits, error) { return edits, nil }}} {
			t.Run(c.broker+","+c.tenant+c.topic, func(t *testing.T) {
				if c.works {
					wantDeadLettersSet(t, o, c.broker, []string{c.topic}, []string{c.tenant + c.topic}, "g=7")
				} else {
					wantDeadLettersSet(t, o, c.broker, []string{c.topic}, nil, "g=40")
				}
			})
		}
	}
}

func TestRefusalOfAHandlerOutlastsTheQuestionAboutDeadLetters(t *testing.T) {
	o := Options{Handler: denyingForeign[1], Edits: rewrite.Edits{Topics: rewrite.Prefix("a.")}}
	wantDeadLettersSet(t, o, "", []string{"own", "foreign"}, []string{"a.own"}, "g=7", "h=29")
	wantDeadLettersSet(t, o, "dlq.", []string{"own", "foreign"}, nil, "g=40", "h=29")
}

func TestHiddenDeadLetterTopicRefusesTheRequest(t *testing.T) {
	hide := func(_, _ []byte) ([]byte, rewrite.Action) { return nil, rewrite.Hide }
	wantDeadLettersSet(t, Options{Handler: permitsAll, Edits: rewrite.Edits{Topics: rewrite.Names{Request: hide}}}, "", []string{"dlq"}, nil, "g=29")
}

func TestDeniedDeadLetterTopicRefusesAllConfigsOfItsGroup(t *testing.T) {
	for _, h := range denyingForeign {
		wantDeadLettersSet(t, Options{Handler: Chain(permitsAll, h)}, "dlq.", []string{"own", "foreign", "\x00 foreign\t"}, []string{"own"}, "g=7", "h=29", "i=29")
	}
}

func TestForeignDeadLetterTopicIsNotDescribed(t *testing.T) {
	response := func(topics ...string) *describeconfigs.ResponseData {
		result := describeconfigs.ResponseResultData{ResourceType: fastcodec.ConfigResourceGroup, ResourceName: []byte("g")}
		for _, topic := range topics {
			result.Configs = append(result.Configs, describeconfigs.ResponseConfigData{Name: deadLetterConfig, Value: []byte(topic),
				Synonyms: []describeconfigs.ResponseSynonymData{{Name: deadLetterConfig, Value: []byte(topic)}}})
		}
		return &describeconfigs.ResponseData{Results: []describeconfigs.ResponseResultData{result}}
	}
	check := func(o Options, own string) {
		for version, highest, _ := fastcodec.DescribeConfigs.Versions(); version <= highest; version++ {
			c := newTrial(t, newProxy(t, o))
			c.broker = func(parcel) []byte { return encoded(t, response("a.dlq", "foreign", ""), version) }
			if got := c.ask(fastcodec.DescribeConfigs, version, &describeconfigs.RequestData{}).body; !bytes.Equal(got, encoded(t, response(own, ""), version)) {
				t.Errorf("v%d: %q", version, got)
			}
		}
	}
	check(Options{Edits: rewrite.Edits{Topics: rewrite.Prefix("a.")}}, "dlq")
	for _, h := range denyingForeign {
		check(Options{Handler: h}, "a.dlq")
	}
}

func TestUncheckedDeadLetterTopicIsLogged(t *testing.T) {
	for prefix, lines := range map[string]int{"denied": 1, "": 0} {
		c, log := loggedTrial(t, Options{Handler: permitsAll, Edits: tenantEdits})
		c.withDeadLetterPrefix(prefix).ask(fastcodec.IncrementalAlterConfigs, 1, settingDeadLetters("failed", "lost")[1])
		if log.count("a.failed") != lines || log.count("a.lost") != lines || log.count("DESCRIBE_CONFIGS") != 2*lines {
			t.Errorf("%q: log %q", prefix, log.b.String())
		}
	}
}

func TestQueueKeepsNoQuestionAboutDeadLetters(t *testing.T) {
	c := newTrial(t, newProxy(t, Options{Handler: permitsAll, Edits: rewrite.Edits{Topics: rewrite.Prefix("a.")}})).withDeadLetterPrefix("")
	c.ask(fastcodec.IncrementalAlterConfigs, 1, settingDeadLetters("dlq")[1])
	if len(c.seen) != 3 {
		t.Fatalf("the broker sees %d requests, want two questions and the client's", len(c.seen))
	}
	for _, e := range c.s.inflight.entries {
		if e.notes != nil {
			t.Errorf("the slot of an answered %v keeps its notes", e.key())
		}
	}
}
