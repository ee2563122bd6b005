package proxy

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/alterconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/incrementalalterconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// reachesBroker returns how many of six requests for the configs of a node are forwarded.
func reachesBroker(t *testing.T, denies func(layout.Name) bool, node string) (forwarded int) {
	mayChangeCluster := Permit(func(*Session, layout.Action) bool { return true })
	c := newTrial(t, newProxy(t, Options{Handler: Chain(Authorize(func(_ *Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode {
		if denies(n) {
			return fastcodec.CodeClusterAuthorizationFailed
		}
		return 0
	}), mayChangeCluster)}))
	name := []byte(node)
	for _, kind := range []int8{fastcodec.ConfigResourceBroker, fastcodec.ConfigResourceBrokerLogger} {
		for key, req := range map[fastcodec.APIKey]fastcodec.Appender{
			fastcodec.DescribeConfigs:         &describeconfigs.RequestData{Resources: []describeconfigs.RequestResourceData{{ResourceType: kind, ResourceName: name}}},
			fastcodec.AlterConfigs:            &alterconfigs.RequestData{Resources: []alterconfigs.RequestResourceData{{ResourceType: kind, ResourceName: name}}},
			fastcodec.IncrementalAlterConfigs: &incrementalalterconfigs.RequestData{Resources: []incrementalalterconfigs.RequestResourceData{{ResourceType: kind, ResourceName: name}}},
		} {
			result := c.ask(key, 1, req)
			if len(c.seen) == 0 {
				result.wantResults(node + "=31")
			}
			forwarded += len(c.seen)
		}
	}
	return forwarded
}

func TestDeniedBrokerIsDeniedInEverySpelling(t *testing.T) {
	for id, spellings := range map[string][]string{
		"0":  {"0", "00", "-0", "+0", "-\u0660"},
		"19": {"19", "019", "+19", "+00000000000000000019", "\u0661\u0669", "1\u096f", "\uff11\uff19", "\u0e50\u1a91\u1a89"},
	} {
		denies := func(n layout.Name) bool { return string(n.Text) == id }
		for _, node := range spellings {
			if n := reachesBroker(t, denies, node); n != 0 {
				t.Errorf("%q: %d requests were forwarded", node, n)
			}
		}
		for _, node := range []string{"1", "190", "07", "-19", "x"} {
			if n := reachesBroker(t, denies, node); n != 6 {
				t.Errorf("%q: only %d requests were forwarded", node, n)
			}
		}
	}
}

// With an offset of 1000, "01" reaches the broker that clients know as 1001.
func TestOtherSpellingStandsForAllBrokers(t *testing.T) {
	denies := func(n layout.Name) bool { return n.Match != layout.MatchExact || string(n.Text) == "1001" }
	for node, want := range map[string]int{"01": 0, "+1": 0, "1002": 6} {
		if n := reachesBroker(t, denies, node); n != want {
			t.Errorf("%q: %d requests were forwarded, want %d", node, n, want)
		}
	}
}

func TestOtherSpellingIsCheckedAsTheIDThatClientsSee(t *testing.T) {
	offset := rewrite.IDs{Request: func(id int64) int64 { return id - 1000 }, Response: func(id int64) int64 { return id + 1000 }}
	deny := Authorize(func(_ *Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode {
		if string(n.Text) == "1001" {
			return fastcodec.CodeClusterAuthorizationFailed
		}
		return 0
	})
	c := newTrial(t, newProxy(t, Options{Handler: deny, Edits: rewrite.Edits{Brokers: offset}}))
	for node, want := range map[string]int{"1001": 0, "01": 0, "+1": 0, "1002": 1, "02": 1} {
		resource := describeconfigs.RequestResourceData{ResourceType: fastcodec.ConfigResourceBroker, ResourceName: []byte(node)}
		c.ask(fastcodec.DescribeConfigs, 1, &describeconfigs.RequestData{Resources: []describeconfigs.RequestResourceData{resource}})
		if len(c.seen) != want {
			t.Errorf("%q: %d requests were forwarded, want %d", node, len(c.seen), want)
		}
	}
}
