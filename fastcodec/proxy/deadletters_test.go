package proxy

import (
	"bytes"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/alterconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/incrementalalterconfigs"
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

func wantDeadLettersSet(t *testing.T, o Options, sent, forwarded []string, results ...string) {
	t.Helper()
	for i, req := range settingDeadLetters(sent...) {
		for version, highest, _ := req.APIKey().Versions(); version <= highest; version++ {
			c := newTrial(t, newProxy(t, o))
			if got := c.ask(req.APIKey(), version, req).results(); !slices.Equal(slices.Sorted(slices.Values(got)), results) {
				t.Errorf("%v v%d: results %v, want %v", req.APIKey(), version, got, results)
			}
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
	wantDeadLettersSet(t, Options{Edits: rewrite.Edits{Topics: rewrite.Prefix("a.")}},
		[]string{"dlq", " dlq\n", "", " "}, []string{"a.dlq", "a.dlq", "", " "}, "g=7", "h=7", "i=7", "j=7")
}

func TestHiddenDeadLetterTopicRefusesTheRequest(t *testing.T) {
	hide := func(_, _ []byte) ([]byte, rewrite.Action) { return nil, rewrite.Hide }
	wantDeadLettersSet(t, Options{Edits: rewrite.Edits{Topics: rewrite.Names{Request: hide}}}, []string{"dlq"}, nil, "g=29")
}

func TestDeniedDeadLetterTopicRefusesAllConfigsOfItsGroup(t *testing.T) {
	for _, h := range denyingForeign {
		wantDeadLettersSet(t, Options{Handler: h}, []string{"own", "foreign", "\x00 foreign\t"}, []string{"own"}, "g=7", "h=29", "i=29")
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
