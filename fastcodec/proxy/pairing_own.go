// The requests that the proxy sends for itself on a client's connection to its broker.
//
// Such a request joins the queue of requests in flight, so its response is paired like any other. That response is
// never streamed. The client never gets it, and neither Observe nor Audit learns of the request.
// Each kind is made and answered in the file of its job.

package proxy

// An ownKind says why the proxy has sent a request.
type ownKind uint8

const (
	ofClient ownKind = iota // the request isn't the proxy's own

	// These pause the client's request at the front, and the later ones, until their response has arrived.
	topicLookup  // topics_lookup.go: Metadata, for the names of the topic ids in that request
	linkQuestion // chain_question.go: what Permit or the edits need to know; the links after the asking one see it and its response
	brokerLookup // login_guest.go: Metadata, for the address of the broker that the client means
	loginCheck   // login.go: ApiVersions, which a broker refuses until the client's login is complete

	// The connection writes these itself, outside the stages of a request. It reads no request meanwhile, so they need no pause.
	renewal      // login_account.go: a step of a new login of the proxy's account; it overtakes requests that aren't written yet
	confirmation // repair_enlarged.go: the last request, whose response shows that batches with acks 0 were accepted
)

// An ownRequest is a request of the proxy that isn't sent yet.
type ownRequest struct {
	entry
	frame []byte
}

// newOwnRequest returns a request with the given frame.
func newOwnRequest(kind ownKind, frame []byte) ownRequest {
	return ownRequest{entry{head: headOf(frame), rule: served | wholeResponse | unobserved, own: kind}, frame}
}

// sendOwn sends the broker a request of the proxy, and pauses the client's until the response is taken.
func (q *clientFrame) sendOwn(b *batch, r ownRequest) bool {
	s := q.session
	b.insert(r.frame)
	s.requests.pause.begin(forBroker, s.wake)
	s.await(r.entry)
	return q.stop(wait)
}

// dispatch passes a response to the job that has asked for it. It returns true if the response goes on to the edits
// and the chain, as do those to a client's request and to a link's question.
func (a *brokerFrame) dispatch(b *batch) bool {
	a.session.responses.Begin(^int(a.key()), len(a.frame))
	switch a.own {
	case topicLookup:
		return a.takeNames(b)
	case linkQuestion:
		return a.takeReply(b)
	case brokerLookup:
		return a.learnTopics() && a.learnBrokers() && a.resume(b)
	case loginCheck:
		return a.takeLoginCheck(b)
	case renewal:
		return a.takeRenewal(b)
	case confirmation:
		return a.takeConfirmation(b)
	}
	if a.rule.has(token) { // the client's bare SASL token
		return a.takeToken(b)
	}
	return a.learnTopics()
}

// resume drops the response to a request of sendOwn, and lets the client's request go on.
func (a *brokerFrame) resume(b *batch) bool {
	a.session.requests.pause.end()
	return a.forward(b)
}
