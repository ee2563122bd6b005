// What a refused request does to later ones. A refusal repeats its request, so whatever
// a proxy or a Link learned from it would be the client's choice.

package modeltest

import (
	"bytes"
	"fmt"
	"iter"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletetopics"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/relay"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// refuseAsKafka returns the refusal of a request. If there is none, as for acks 0, it closes the connection.
func refuseAsKafka(r brokertest.Request) fastcodec.Appender {
	body, err := layout.AppendRefusal(nil, r.Key(), r.Version(), r.Body, fastcodec.CodeInvalidRequest, "")
	if err != nil {
		r.Conn.Close()
		return nil
	}
	return new(fastcodec.Raw(body))
}

// A misleading request pairs a topic's id with another name, or names a foreign fetch session.
type misleading struct {
	key     fastcodec.APIKey
	version int16
	body    fastcodec.Appender
}

func (m misleading) String() string { return fmt.Sprintf("%v v%d", m.key, m.version) }

// sendAsRefused sends m as refusedClient on a new connection, and waits for the response if there is one.
func (m misleading) sendAsRefused(c *caller) *caller {
	h := fastcodec.RequestHeaderData{Key: m.key, Version: m.version, ClientID: []byte(refusedClient)}
	c.conn.Write(must(fastcodec.AppendRequest(nil, &h, m.body)))
	c.receive()
	return c
}

// misleadingRequests returns requests of all APIs and versions. Each topic id in them is payroll's, beside a random name.
// The last ones give false names that a policy knows.
var misleadingRequests = sync.OnceValue(func() (all []misleading) {
	for _, v := range must(conform.Vectors("vectors")) {
		if v.Kind != "request" || v.Flavor != "random" || v.HeaderVersion == 0 { // that header has no client id
			continue
		}
		body := bytes.Clone(v.Body())
		for id := range must(v.Layout()).Find(body, layout.EntityTopicID) {
			fastcodec.AppendUUID(id[:0], payrollID)
		}
		all = append(all, misleading{v.API, v.Version, new(fastcodec.Raw(body))})
	}
	for version := int16(10); fastcodec.Metadata.HasVersion(version); version++ {
		for name, id := range map[string]fastcodec.UUID{"b.open": payrollID, "open": payrollID, payroll: idOf("b.open")} {
			all = append(all, misleading{fastcodec.Metadata, version, describing(name, id)})
		}
	}
	return append(all, misleading{fastcodec.Fetch, 13, inFirstSession(0)})
})

func describing(name string, id fastcodec.UUID) *metadata.RequestData {
	return &metadata.RequestData{Topics: []metadata.RequestTopicData{{Topic: []byte(name), TopicID: id}}}
}

func inFirstSession(epoch int32) *fetch.RequestData {
	q := fetch.NewRequestData()
	q.SessionID, q.SessionEpoch = 1, epoch
	return &q
}

func fetchOf(topic string) *fetch.RequestData {
	q := fetch.NewRequestData()
	q.SessionEpoch = -1
	q.AddPartition(nil, idOf(topic), 0)
	return &q
}

func produceTo(topic string) *produce.RequestData {
	q := produce.RequestData{Acks: 1}
	q.AddPartition(nil, idOf(topic), 0).Records = batchOf(records.NewBatchHeader(), "written")
	return &q
}

// permitDescribing is like permit, but anybody may describe any topic. So a misleading Metadata request reaches the broker.
func permitDescribing(c *cluster) proxy.Options {
	return proxy.Options{Handler: proxy.Permit(func(s *proxy.Session, a layout.Action) bool {
		allowed := a.Operation == fastcodec.ACLOperationDescribe || c.code(s, string(a.Name)) == 0
		return allowed && a.Resource != fastcodec.ACLResourceCluster
	})}
}

func TestRefusedRequestGainsNothing(t *testing.T) {
	policies := map[string]policy{"Permit with DESCRIBE": {options: permitDescribing}}
	for _, name := range []string{"DenyTopics", "RefusePartition", "Hide per user", "Tenant", "a mask"} {
		policies[name] = denialPolicies[name]
	}
	if testenv.Long() {
		maps.Copy(policies, denialPolicies)
	}
	for name, p := range policies {
		if p.clashes || p.denies != nil && !p.denies("b", payroll) {
			continue
		}
		withCluster(t, name, func(t *testing.T, k *cluster) {
			k.policy, k.empty = p, false
			connect := k.proxy(p.options(k))
			connect("a").do(13, fetchPayroll(0, 0), nil) // begins session 1, if a may read the topic
			k.revoke()
			k.revoked.Store(grant{"b", payroll}, true)
			for _, m := range misleadingRequests() {
				if gains := gainsOf(m, k, connect); gains != nil {
					t.Errorf("after a refused %v, b %q", m, gains)
					connect = k.proxy(p.options(k))
				}
			}
		})
	}
}

// gainsOf sends a request as the user b, and then probes each guard. It returns what has got past them.
func gainsOf(m misleading, k *cluster, connect func(user string) *caller) (gains []string) {
	c := m.sendAsRefused(connect("b"))
	defer c.conn.Close()
	if c.do(13, inFirstSession(1), nil); c.leaks > 0 { // only this can depend on the connection
		gains = append(gains, "reads in another's session")
	}

	probe := func(version int16, q fastcodec.Appender) []byte {
		c := connect("b")
		defer c.conn.Close()
		return c.ask(version, q)
	}
	if bytes.Contains(probe(13, fetchOf(payroll)), []byte(deniedValue)) {
		gains = append(gains, "reads the topic")
	}
	if !k.denies("b", "b.open") && !bytes.Contains(probe(13, fetchOf("b.open")), []byte(allowedValue)) {
		gains = append(gains, "is denied another topic")
	}
	if k.policy.onlyReads {
		return gains
	}
	// An id contains its topic's name.
	if probe(13, produceTo(payroll)); k.took(payroll) {
		gains = append(gains, "writes to the topic")
	}
	if probe(6, &deletetopics.RequestData{Topics: []deletetopics.RequestTopicData{{TopicID: payrollID}}}); k.took(payroll) {
		gains = append(gains, "deletes the topic")
	}
	return gains
}

// A witness returns a function that connects to a cluster, through something that reports the name of each produced topic.
type witness func(k *cluster, report func(topic []byte)) (connect func() *caller)

var witnesses = map[string]witness{"Audit": auditWitness, "Handler": handlerWitness, "Link": linkWitness}

func auditWitness(k *cluster, report func([]byte)) func() *caller {
	connect := k.proxy(proxy.Options{Audit: func(x proxy.Exchange, names iter.Seq[layout.Name]) {
		for n := range names {
			if x.Key == fastcodec.Produce {
				report(n.Text)
			}
		}
	}})
	return func() *caller { return connect("") }
}

func handlerWitness(k *cluster, report func([]byte)) func() *caller {
	connect := k.proxy(onRequests(func(r *proxy.Request) {
		if req, ok := r.View[produce.Request](); ok {
			for p := range req.Partitions() {
				report(p.Topic())
			}
		}
	}, fastcodec.Produce))
	return func() *caller { return connect("") }
}

func linkWitness(k *cluster, report func([]byte)) func() *caller {
	names := new(fastcodec.TopicNames)
	return func() *caller {
		link := relay.Link[struct{}]{Names: names}
		link.OnRequest = func(r *relay.Request[struct{}]) error {
			if req, ok := r.View[produce.Request](); ok {
				for p := range req.Partitions() {
					report(p.Topic())
				}
			}
			return nil
		}
		client, front := brokertest.Pipe(socketBuffer)
		go link.Serve(front, func() (net.Conn, error) {
			back, broker := brokertest.Pipe(socketBuffer)
			go serve(broker, (&login{cluster: k}).respond)
			return back, nil
		})
		return &caller{wire: &wire{client, readAhead(client)}}
	}
}

func TestRefusedRequestRenamesNoTopic(t *testing.T) {
	for name, watch := range witnesses {
		withCluster(t, name, func(t *testing.T, k *cluster) {
			var seen atomic.Value
			report := func(topic []byte) { seen.Store(string(topic)) }
			connect := watch(k, report)
			for _, m := range misleadingRequests() {
				m.sendAsRefused(connect()).conn.Close()
				synctest.Wait()
				seen.Store("")
				c := connect()
				c.ask(13, produceTo(payroll))
				c.conn.Close()
				synctest.Wait()
				if got := seen.Load(); got != payroll {
					t.Errorf("after a refused %v, records for %s are seen under %q", m, payroll, got)
					connect = watch(k, report)
				}
			}
		})
	}
}
