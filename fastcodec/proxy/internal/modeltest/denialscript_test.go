// What the scripted cases of denial add to the model's cluster and policies.

package modeltest

import (
	"bytes"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

var openID, payrollID = idOf("a.open"), idOf(payroll)

// waysToDeny are the denialPolicies that follow revocations.
var waysToDeny = []string{"Permit", "Authorize", "RefuseNames", "Refuse", "RefusePartition in Fetch", "Hide", "Hide in requests", "Hide in responses", "Refuse in edits"}

// withCluster runs a subtest with a fake clock, and a cluster that has no records before its first write.
func withCluster(t *testing.T, name string, f func(*testing.T, *cluster)) {
	inBubble(t, name, func(t *testing.T) {
		k := newCluster(t, policy{})
		k.empty, k.promptShares = true, true
		k.revoked.Store(grant{"eve", payroll}, true)
		f(t, k)
	})
}

// revoke denies payroll to everybody. eve never has it.
func (c *cluster) revoke() {
	for _, user := range []string{"", "a", "bob"} {
		c.revoked.Store(grant{user, payroll}, true)
	}
}

// optionsOf returns the options of one of denialPolicies, of a prefix for all clients, or of a mask for all topics.
func (c *cluster) optionsOf(way string) (o proxy.Options) {
	switch way {
	case "prefix":
		names := rewrite.Prefix("a.")
		return proxy.Options{Edits: rewrite.Edits{Topics: names, Groups: names, Transactions: names}}
	case "mask":
		return editing("in Edits", true, func(_ records.Record, e *records.Edit) { e.ReplaceValue(nil) })
	}
	return denialPolicies[way].options(c)
}

// A caller is a scripted client.
type caller struct {
	*wire
	leaks int // responses with a record of payroll
}

// proxy returns a function that connects to a new Proxy. A user, if there is one, logs in.
func (c *cluster) proxy(o proxy.Options) func(user string) *caller {
	p := newSidecar(o)
	return func(user string) *caller { return &caller{wire: c.connect(p, user)} }
}

// receive returns nil if the connection has ended, or nothing comes.
func (c *caller) receive() (frame []byte) {
	select {
	case frame = <-c.responses:
	case <-time.After(time.Second):
	}
	if bytes.Contains(frame, []byte("record of "+payroll)) {
		c.leaks++
	}
	return frame
}

// do sends a request, and parses its response into m unless that is nil.
func (c *caller) do(v int16, q fastcodec.Appender, m fastcodec.Message) (ok bool) {
	c.send(v, q)
	_, body, err := fastcodec.ParseResponse(c.receive(), q.APIKey(), v)
	return err == nil && (m == nil || m.Parse(body, v) == nil)
}

func fetchPayroll(epoch int32, offset int64) *fetch.RequestData {
	q := fetch.NewRequestData()
	q.SessionEpoch = epoch
	q.AddPartition([]byte(payroll), payrollID, 0).FetchOffset = offset
	return &q
}

func shareFetchAt(epoch int32, topics ...fastcodec.UUID) *sharefetch.RequestData {
	q := sharefetch.NewRequestData()
	q.GroupID, q.MemberID, q.ShareSessionEpoch = []byte("g"), []byte("m"), epoch
	for _, id := range topics {
		q.AddPartition(id, 0)
	}
	return &q
}

func forgettingPayroll(q *sharefetch.RequestData) *sharefetch.RequestData {
	q.ForgottenTopicsData = []sharefetch.RequestForgottenTopicData{{TopicID: payrollID, Partitions: []int32{0}}}
	return q
}
