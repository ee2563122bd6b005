// The quick loop for responses to Produce. Only a response without errors can take it.

package proxy

import (
	"bytes"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// storedBody returns the body of a response without errors for one topic.
func storedBody(t *testing.T, version int16, name string, id fastcodec.UUID) []byte {
	var resp produce.ResponseData
	resp.AddPartition([]byte(name), id, 0).ErrorMessage = nil
	return encoded(t, &resp, version)
}

func TestResponseToAHandledProduceTakesTheQuickLoop(t *testing.T) {
	for name, f := range map[string]func(*Request){
		"View": func(r *Request) { r.View[produce.Request]() },
		"Edit": func(r *Request) { r.Edit[produce.Request](func(d *produce.RequestData) { d.TimeoutMs = 7 }) },
	} {
		for _, version := range []int16{12, 13} {
			var seen []Exchange
			observe := func(x Exchange) { seen = append(seen, x) }
			c := newTrial(t, newProxy(t, asSidecar(Options{Handler: handle(fastcodec.Produce, f), Observe: observe})))
			req := timedProduce(t, 1, 100, "plain")
			c.ask(fastcodec.Produce, version, req) // the proxy learns the topic's name
			c.fromClient(parcel{t, fastcodec.Produce, version, false, encoded(t, req, version)}.frame(2))
			b := newBatch(&c.s.responses, parcel{t, fastcodec.Produce, version, true, storedBody(t, version, ownTopic, ownID)}.frame(2))
			c.s.passResponses(&b)
			if got := b.step(0).send; !bytes.Equal(got, b.in) {
				t.Fatalf("%s, v%d: %d of %d bytes have passed", name, version, len(got), len(b.in))
			}
			if len(seen) != 2 || seen[1].ErrorCode != 0 || seen[1].Edited != (name == "Edit") {
				t.Errorf("%s, v%d: the observer got %+v", name, version, seen)
			}
		}
	}
}

func TestResponseToProduceGetsTheEditsOfItsClient(t *testing.T) {
	editsFor := func(*Session) (rewrite.Edits, error) { return rewrite.Edits{Topics: rewrite.Prefix("a.")}, nil }
	c := newTrial(t, newProxy(t, asSidecar(Options{EditsFor: editsFor})))
	c.broker = func(parcel) []byte { return storedBody(t, 12, "a.own", ownID) }
	req := produce.RequestData{Acks: 1}
	req.AddPartition([]byte("own"), ownID, 0).Records = batchOf(t, "plain")
	equal(t, "the response", c.ask(fastcodec.Produce, 12, &req).body, storedBody(t, 12, "own", ownID))
}

// Kafka has an error for a substitute, but the client must get its own id whatever a broker says.
func TestResponseToProduceGetsTheClientsIDForASubstitute(t *testing.T) {
	c := newTrial(t, newProxy(t, asSidecar(Options{Handler: handle(fastcodec.Produce, func(*Request) {})})))
	c.broker = func(q parcel) []byte { return storedBody(t, 13, "", q.names()[0].ID) }
	got := c.ask(fastcodec.Produce, 13, produceTo(t, missingID))
	c.wantUnseen(missingID)
	equal(t, "the response", got.body, storedBody(t, 13, "", missingID))
}
