package proxy

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// policiesOnNames returns one of each kind, none of which refuses the name "a".
func policiesOnNames() map[string]Options {
	policies := refusingWhile(new(true))
	return map[string]Options{
		"Authorize":   {Handler: policies["Authorize"]},
		"RefuseNames": {Handler: policies["RefuseNames"]},
		"Topics":      {Edits: rewrite.Edits{Topics: rewrite.Prefix("a.")}},
		"Groups":      {Edits: rewrite.Edits{Groups: rewrite.Prefix("a.")}},
		"EditsFor":    {EditsFor: prefixOfUser},
	}
}

func TestPolicyOnNamesLetsOnlyChangesToNamedTopicsPass(t *testing.T) {
	acl := func(kind, pattern int, name string) string {
		return fmt.Sprintf(`{"creations":[{"resourceType":%d,"resourcePatternType":%d,"resourceName":%q,"principal":"User:u","host":"*"}]}`, kind, pattern, name)
	}
	for _, x := range []struct {
		key    fastcodec.APIKey
		json   string
		passes bool
	}{
		{fastcodec.AlterClientQuotas, `{"entries":[{}]}`, false},
		{fastcodec.AlterUserScramCredentials, `{"deletions":[{"name":"bob"}]}`, false},
		{fastcodec.UnregisterBroker, `{}`, false},
		{fastcodec.UpdateFeatures, `{}`, false},
		{fastcodec.AllocateProducerIDs, `{}`, false},
		{fastcodec.DeleteShareGroupState, `{"groupId":"a","topics":[{"topicId":"` + ownID.String() + `","partitions":[{}]}]}`, false},
		{fastcodec.IncrementalAlterConfigs, `{"resources":[{"resourceType":4,"resourceName":""}]}`, false},
		{fastcodec.IncrementalAlterConfigs, `{"resources":[{"resourceType":16,"resourceName":"a"}]}`, false},
		{fastcodec.IncrementalAlterConfigs, `{"resources":[{"resourceType":2,"resourceName":"a"}]}`, true},
		{fastcodec.ElectLeaders, `{"topicPartitions":null}`, false},
		{fastcodec.ElectLeaders, `{"topicPartitions":[{"topic":"a","partitions":[0]}]}`, true},
		{fastcodec.AlterPartitionReassignments, `{"topics":[{"name":"a","partitions":[{}]}]}`, true},
		{fastcodec.CreateACLs, acl(4, 3, "kafka-cluster"), false},
		{fastcodec.CreateACLs, acl(2, 3, "*"), false},
		{fastcodec.CreateACLs, acl(2, 3, "a"), true},
		{fastcodec.DescribeClientQuotas, `{}`, true},
	} {
		_, version, _ := x.key.Versions()
		for name, o := range policiesOnNames() {
			c := newTrial(t, newProxy(t, o))
			c.askJSON(x.key, version, x.json)
			if passes := len(c.seen) > 0; passes != x.passes {
				t.Errorf("%s: %v %s reaches the broker: %v", name, x.key, x.json, passes)
			}
		}
	}
}

var tokenAPIs = []fastcodec.APIKey{
	fastcodec.CreateDelegationToken, fastcodec.RenewDelegationToken, fastcodec.ExpireDelegationToken, fastcodec.DescribeDelegationToken,
}

// A token's id is a new principal, which a rule for the token's owner would miss.
func TestPolicyThatKnowsTheUserLetsNoneUseTheTokenAPIs(t *testing.T) {
	for name, o := range policiesOnNames() {
		for _, key := range tokenAPIs {
			c := newTrial(t, newProxy(t, o))
			c.askJSON(key, 2, `{}`)
			if passes, sameForAll := len(c.seen) > 0, o.Handler == nil && o.EditsFor == nil; passes != sameForAll {
				t.Errorf("%s: %v reaches the broker: %v", name, key, passes)
			}
		}
	}
}

// certified is the connection of a client with a certificate.
type certified struct {
	net.Conn
	cert *x509.Certificate
}

func (c certified) ConnectionState() tls.ConnectionState {
	chain := []*x509.Certificate{c.cert}
	return tls.ConnectionState{PeerCertificates: chain, VerifiedChains: [][]*x509.Certificate{chain}}
}

// The brokers take such a client for the proxy. With the proxy's token, it could log in there past every rule.
func TestUserWhomOnlyTheProxyKnowsCannotUseTheTokenAPIs(t *testing.T) {
	rule := handle(fastcodec.Produce, func(r *Request) { r.Session().Principal() })
	cert := issueCertificate(t, "bob", nil, time.Hour).Leaf
	showCertificate := func(w *wire) {
		w.s.client = certified{cert: cert}
		w.s.checkCertificate()
	}
	for name, x := range map[string]struct {
		Options
		logIn  func(*wire)
		passes bool
	}{
		"a login at a Handler":    {Options{Handler: Chain(acceptsAll(), rule), SASL: true}, func(w *wire) { w.fromClient(loginOf("bob")) }, false},
		"a certificate":           {Options{Handler: rule}, showCertificate, false},
		"a certificate, no rules": {Options{Edits: tenantEdits}, showCertificate, true},
		"a login at the brokers":  {Options{Handler: rule, SASL: true}, func(w *wire) { loginAtBroker(w, "bob") }, true},
		"both":                    {Options{Handler: rule, SASL: true}, func(w *wire) { showCertificate(w); loginAtBroker(w, "bob") }, true},
		"no user":                 {Options{Handler: rule}, func(*wire) {}, true},
	} {
		c := newTrial(t, newProxy(t, x.Options))
		x.logIn(c.wire)
		for _, key := range tokenAPIs {
			got := c.askJSON(key, 2, `{}`)
			if refused := slices.Equal(got.results(), []string{"=65"}); (len(c.seen) > 0) != x.passes || refused == x.passes {
				t.Errorf("%s: the broker got %d of %v, and the client %v", name, len(c.seen), key, got.results())
			}
		}
	}
}

func TestOnlyGroupsThatEnableDeadLettersAreRefused(t *testing.T) {
	const topic, copies = "errors.deadletterqueue.topic.name", "errors.deadletterqueue.copy.record.enable"
	mask := Options{Edits: rewrite.Edits{Records: rewrite.Records{Response: masks}}}
	for _, x := range []struct{ name, value, want string }{
		{topic, `"mine"`, "h=7 g=30"}, {topic, `"\u00a0"`, "h=7 g=30"}, {copies, `"true"`, "h=7 g=30"}, {copies, `" TRUE"`, "h=7 g=30"},
		{topic, `" "`, "g=7 h=7"}, {topic, `null`, "g=7 h=7"}, {copies, `"false"`, "g=7 h=7"},
		{"share.isolation.level", `"` + topic + `"`, "g=7 h=7"},
	} {
		text := fmt.Sprintf(`{"resources":[{"resourceType":32,"resourceName":"g","configs":[{"name":%q,"value":%s}]},{"resourceType":32,"resourceName":"h"}]}`, x.name, x.value)
		for _, o := range []Options{mask, {Handler: DenyTopics()}} {
			c := newTrial(t, newProxy(t, o))
			c.askJSON(fastcodec.AlterConfigs, 2, text).wantResults(x.want)
			c.askJSON(fastcodec.IncrementalAlterConfigs, 1, text).wantResults(x.want)
		}
	}
}

// Its groups are also those of other tenants.
func TestTenantWithoutAPrefixForGroupsCannotChooseDeadLetters(t *testing.T) {
	wantDeadLettersSet(t, Options{Edits: rewrite.Edits{Topics: rewrite.Prefix("a.")}}, "", []string{"mine"}, nil, "g=30")
}

func TestFunctionForFetchAloneRefusesShareConsumers(t *testing.T) {
	onRequest, onResponse := handle(fastcodec.Fetch, func(*Request) {}), onResponses(maskResponse, fastcodec.Fetch)
	otherDirection := onResponses(maskResponse, fastcodec.Fetch)
	otherDirection.HandleRequest(fastcodec.ShareFetch, func(*Request) {})
	for name, x := range map[string]struct {
		handler *Handler
		refuses bool
	}{
		"request":         {onRequest, true},
		"response":        {onResponse, true},
		"other direction": {otherDirection, true},
		"after Permit":    {Chain(permitsAll, onResponse), true},
		"both APIs":       {onResponses(maskResponse, bothFetches...), false},
		"AnyAPI":          {onResponses(maskResponse, AnyAPI), false},
		"NoLookups":       {withNoLookups(onResponses(ignoreResponse, fastcodec.Fetch)), false},
		"Authorize":       {Authorize(func(*Session, fastcodec.APIKey, layout.Name) fastcodec.ErrorCode { return 0 }), false},
	} {
		c, log := loggedTrial(t, Options{Handler: x.handler})
		c.broker = servesShares
		want := "[#a1=7]"
		if x.refuses {
			want = "[#a1=29]"
		}
		got := fmt.Sprint(c.ask(fastcodec.ShareFetch, 1, shareFetchOf(0, ownID)).results())
		if got != want || (log.count("give it one for ShareFetch") > 0) != x.refuses {
			t.Errorf("%s: got %s, want %s; log %q", name, got, want, log.b.String())
		}
	}
}
