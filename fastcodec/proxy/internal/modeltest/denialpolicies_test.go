// The ways to keep records from a client, and what the manual promises for each.

package modeltest

import (
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

const payroll = "a.pay"

var (
	clusterTopics = []string{"a.open", payroll, "b.open", "dlq.pay"}
	clusterUsers  = []string{"a", "b"}
)

type policy struct {
	options  func(*cluster) proxy.Options
	denies   func(user, topic string) bool // if nil, topics are revoked and granted at random
	lifetime time.Duration                 // of a login

	forAll      bool // a revocation is for all users
	tenants     bool // clients know their topics without their name and a dot
	masks       bool // brokers read denied records, but clients don't get their values
	masksCopies bool // nor those of the dead letters that brokers have copied from them
	onlyReads   bool // clients can write to a denied topic, and delete it
	cluster     bool // clients can change the cluster
	deadLetters bool // clients can set dead-letter configs
	noShares    bool // share consumers are refused
	clashes     bool // the program has a mistake, which ends connections
}

var denialPolicies = map[string]policy{
	"Permit":                   {options: permit(false)},
	"Permit with the cluster":  {options: permit(true), cluster: true, deadLetters: true},
	"DenyTopics":               {options: denyTopics, denies: payrollOrDeadLetters},
	"Authorize":                {options: authorize},
	"RefuseNames":              {options: refuseNames},
	"Refuse":                   {options: refuse, cluster: true},
	"RefusePartition":          {options: refusePartition(fastcodec.Fetch, fastcodec.ShareFetch), onlyReads: true, cluster: true},
	"RefusePartition in Fetch": {options: refusePartition(fastcodec.Fetch), onlyReads: true, cluster: true, noShares: true},
	"a rule on Topic":          {options: ruleOnTopic, onlyReads: true, cluster: true, noShares: true},
	"Hide":                     {options: editNames(rewrite.Hide, rewrite.Hide), forAll: true},
	"Hide in requests":         {options: editNames(rewrite.Hide, rewrite.Keep), forAll: true},
	"Hide in responses":        {options: editNames(rewrite.Keep, rewrite.Hide), forAll: true},
	"Refuse in edits":          {options: editNames(rewrite.Refuse, rewrite.Keep), forAll: true},
	"Hide per user":            {options: hidePerUser},
	"Tenant":                   {options: tenants, denies: foreign, tenants: true, deadLetters: true},
	"a missing prefix":         {options: onlyTenantA, denies: func(user, topic string) bool { return user != "a" || foreign(user, topic) }, tenants: true, deadLetters: true},
	"a login that expires":     {options: noPolicy, denies: nobody, lifetime: 4250 * time.Millisecond, cluster: true, deadLetters: true},
	"a mask":                   masking(maskInEdits).withCopies(),
	"a mask in a Handler":      masking(maskInHandler).withCopies(),
	"a rule for Produce":       {options: ruleForProduce, denies: nobody, cluster: true},
	"a mask by TopicName":      masking(maskByTopicName(fastcodec.Fetch, fastcodec.ShareFetch)),
	"a mask by Topic":          masking(maskByTopic).withoutShares(),
	"a mask for Fetch":         masking(maskByTopicName(fastcodec.Fetch)).withoutShares(),
	"a mask and a client's edit of produced records": masking(maskAndEditsFor(rewrite.Records{Request: noEdit})).withCopies(),
	"a mask and a client's edit of fetched records":  masking(maskAndEditsFor(rewrite.Records{Response: noEdit})).clashing(),
	"a mask and a stale Replace":                     masking(maskAndStaleReplace).clashing(),
}

func masking(options func(*cluster) proxy.Options) policy {
	return policy{options: options, denies: func(_, topic string) bool { return topic == payroll }, masks: true, onlyReads: true, cluster: true}
}

func (p policy) withoutShares() policy {
	p.noShares = true
	return p
}

func (p policy) withCopies() policy {
	p.masksCopies = true
	return p
}

func (p policy) clashing() policy {
	p.clashes = true
	return p
}

func payrollOrDeadLetters(_, topic string) bool {
	return topic == payroll || strings.HasPrefix(topic, "dlq.")
}

func nobody(_, _ string) bool { return false }

func foreign(user, topic string) bool { return !strings.HasPrefix(topic, user+".") }

func noPolicy(*cluster) proxy.Options { return proxy.Options{} }

func denyTopics(*cluster) proxy.Options { return proxy.Options{Handler: proxy.DenyTopics(payroll)} }

func permit(onCluster bool) func(*cluster) proxy.Options {
	return func(c *cluster) proxy.Options {
		return proxy.Options{Handler: proxy.Permit(func(s *proxy.Session, a layout.Action) bool {
			if a.Resource == fastcodec.ACLResourceCluster {
				return onCluster
			}
			return c.code(s, string(a.Name)) == 0
		})}
	}
}

// code returns the code to refuse a name with, or 0.
func (c *cluster) code(s *proxy.Session, name string) fastcodec.ErrorCode {
	if c.denies(s.Principal().Name, name) {
		return fastcodec.CodeTopicAuthorizationFailed
	}
	return 0
}

func authorize(c *cluster) proxy.Options {
	return proxy.Options{Handler: proxy.Authorize(func(s *proxy.Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode {
		return c.code(s, string(n.Text))
	})}
}

func onRequests(f func(*proxy.Request), keys ...fastcodec.APIKey) proxy.Options {
	var h proxy.Handler
	for _, key := range keys {
		h.HandleRequest(key, f)
	}
	return proxy.Options{Handler: &h}
}

func onResponses(f func(*proxy.Response), keys ...fastcodec.APIKey) proxy.Options {
	var h proxy.Handler
	for _, key := range keys {
		h.HandleResponse(key, f)
	}
	return proxy.Options{Handler: &h}
}

func refuseNames(c *cluster) proxy.Options {
	return onRequests(func(r *proxy.Request) {
		r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode { return c.code(r.Session(), string(n.Text)) })
	}, proxy.AnyAPI)
}

func refuse(c *cluster) proxy.Options {
	return onRequests(func(r *proxy.Request) {
		for n := range must(layout.For(r.Key(), false, r.Version())).Names(r.Body()) {
			if code := c.code(r.Session(), r.TopicName(n.Text, n.ID)); code != 0 {
				r.Refuse(code, "no")
				return
			}
		}
	}, proxy.AnyAPI)
}

func refusePartition(keys ...fastcodec.APIKey) func(*cluster) proxy.Options {
	return func(c *cluster) proxy.Options {
		return onRequests(func(r *proxy.Request) {
			for _, topic := range clusterTopics {
				if code := c.code(r.Session(), topic); code != 0 {
					r.RefusePartition(topic, 0, code)
				}
			}
		}, keys...)
	}
}

// ruleOnTopic refuses by the names in a view, and writes the request again from its struct.
func ruleOnTopic(c *cluster) proxy.Options {
	return onRequests(func(r *proxy.Request) {
		var view fetch.Request
		var data fetch.RequestData
		if r.Parse(&view) != nil {
			return
		}
		view.BorrowTo(&data)
		r.Replace(&data)
		for p := range view.Partitions() {
			if code := c.code(r.Session(), string(p.Topic())); code != 0 {
				r.RefusePartition(string(p.Topic()), p.Partition(), code)
			}
		}
	}, fastcodec.Fetch)
}

// ruleForProduce refuses nothing, but could.
func ruleForProduce(*cluster) proxy.Options {
	return onRequests(func(*proxy.Request) {}, fastcodec.Produce)
}

// nameFunc returns a function with an action for the topics that are denied to a user, or nil for Keep.
func (c *cluster) nameFunc(user string, action rewrite.Action) rewrite.NameFunc {
	if action == rewrite.Keep {
		return nil
	}
	return func(name, _ []byte) ([]byte, rewrite.Action) {
		if c.denies(user, string(name)) {
			return nil, action
		}
		return nil, rewrite.Keep
	}
}

func editNames(request, response rewrite.Action) func(*cluster) proxy.Options {
	return func(c *cluster) proxy.Options {
		return proxy.Options{Edits: rewrite.Edits{Topics: rewrite.Names{Request: c.nameFunc("a", request), Response: c.nameFunc("a", response)}}}
	}
}

func hidePerUser(c *cluster) proxy.Options {
	return proxy.Options{EditsFor: func(s *proxy.Session) (rewrite.Edits, error) {
		return rewrite.Edits{Topics: rewrite.Names{Response: c.nameFunc(s.Principal().Name, rewrite.Hide)}}, nil
	}}
}

func tenants(*cluster) proxy.Options {
	return proxy.Options{EditsFor: func(s *proxy.Session) (rewrite.Edits, error) { return rewrite.Tenant(s.Principal().Name) }}
}

func onlyTenantA(*cluster) proxy.Options {
	prefixOf := map[string]string{"a": "a."}
	return proxy.Options{EditsFor: func(s *proxy.Session) (rewrite.Edits, error) {
		names := rewrite.Prefix(prefixOf[s.Principal().Name])
		return rewrite.Edits{Topics: names, Groups: names}, nil
	}}
}

func maskPayroll(t rewrite.Topic) func(records.Record, *records.Edit) {
	if t.Name != payroll {
		return nil
	}
	return func(_ records.Record, e *records.Edit) { e.ReplaceValue([]byte("****")) }
}

func noEdit(rewrite.Topic) func(records.Record, *records.Edit) { return nil }

func maskInEdits(*cluster) proxy.Options {
	return proxy.Options{Edits: rewrite.Edits{Records: rewrite.Records{Response: maskPayroll}}}
}

func maskInHandler(*cluster) proxy.Options {
	return onResponses(func(r *proxy.Response) { r.EditRecords(maskPayroll) }, fastcodec.Fetch, fastcodec.ShareFetch)
}

func maskAndEditsFor(own rewrite.Records) func(*cluster) proxy.Options {
	return func(c *cluster) proxy.Options {
		o := maskInEdits(c)
		o.EditsFor = func(*proxy.Session) (rewrite.Edits, error) { return rewrite.Edits{Records: own}, nil }
		return o
	}
}

// maskByTopicName edits only the responses in which TopicName finds the topic.
func maskByTopicName(keys ...fastcodec.APIKey) func(*cluster) proxy.Options {
	return func(*cluster) proxy.Options {
		return onResponses(func(r *proxy.Response) {
			found := false
			for n := range must(layout.For(r.Key(), true, r.Version())).Names(r.Body()) {
				found = found || r.TopicName(n.Text, n.ID) == payroll
			}
			if found {
				r.EditRecords(maskPayroll)
			}
		}, keys...)
	}
}

// maskByTopic is like maskByTopicName, with the names in a view.
func maskByTopic(*cluster) proxy.Options {
	return onResponses(func(r *proxy.Response) {
		var view fetch.Response
		if r.Parse(&view) != nil {
			return
		}
		for topic := range view.Topics().All() {
			if string(topic.Topic()) == payroll {
				r.EditRecords(maskPayroll)
				return
			}
		}
	}, fastcodec.Fetch)
}

// maskAndStaleReplace replaces a response by what it has parsed before the mask.
func maskAndStaleReplace(*cluster) proxy.Options {
	return onResponses(func(r *proxy.Response) {
		var stale fastcodec.Appender
		switch view := must(parse(r.Key(), true, r.Body(), r.Version())).(type) {
		case *fetch.Response:
			var data fetch.ResponseData
			view.BorrowTo(&data)
			stale = &data
		case *sharefetch.Response:
			var data sharefetch.ResponseData
			view.BorrowTo(&data)
			stale = &data
		}
		r.EditRecords(maskPayroll)
		r.Replace(stale)
	}, fastcodec.Fetch, fastcodec.ShareFetch)
}
