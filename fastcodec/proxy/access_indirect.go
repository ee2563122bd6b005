// Requests that would get around a policy without naming what it denies: changes to the cluster,
// dead-letter configs, delegation tokens, and a ShareFetch in place of a Fetch.

package proxy

import (
	"bytes"
	"errors"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/alterconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/incrementalalterconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/rights"
)

func altersConfigs(key fastcodec.APIKey) bool {
	return key == fastcodec.AlterConfigs || key == fastcodec.IncrementalAlterConfigs
}

// isIndirect reports whether refuseIndirect has to see the requests of an API.
func isIndirect(key fastcodec.APIKey) bool {
	return altersConfigs(key) || rights.APIs()[key].Tokens || rights.APIs()[key].Administers
}

// refuseIndirect keeps a client from getting around a policy by way of the cluster's or a group's
// settings. With Permit, its function has decided instead.
func (r *Request) refuseIndirect() {
	c := r.session.edits()
	checksNames := c.checksNames || r.checksNames
	switch {
	case c.checksRights:
	case rights.APIs()[r.Key()].Tokens:
		// With a new token, or the HMAC of another, a client is another principal. Other Handlers are safe from
		// that through Session.Principal, unless the token is the proxy's own, and so lets the client past the proxy.
		if checksNames || c.chosen || c.getsSession && r.session.isUnknownToBrokers() {
			refuseTokens(r)
		}
	case (checksNames || c.editsNames) && isIndirect(r.Key()) && r.changesCluster(checksNames):
		r.Refuse(fastcodec.CodeClusterAuthorizationFailed, "a proxy with a policy on names lets no client change the cluster, unless proxy.Permit allows it")
	case altersConfigs(r.Key()) && c.guardsRecords:
		r.refuseGroups(r.deadLetterGroups(), "a dead-letter topic could get records past the proxy's policy: set it at the brokers, or allow CLUSTER_ACTION with proxy.Permit")
		r.withoutRefusedNames()
	}
}

// isUnknownToBrokers reports whether a Handler's login or a certificate says who the client is. The brokers
// then take its requests for those of the proxy.
func (s *Session) isUnknownToBrokers() bool {
	return s.auth.handled || !s.auth.Succeeded && s.RawPrincipal().Name != ""
}

// changesCluster reports whether a request changes more than the topics, groups and transactions that it names.
// checksNames says that a function decides on names. Such a function can't tell what a prefix covers, whereas edits confine it.
func (r *Request) changesCluster(checksNames bool) bool {
	named := false
	for n, err := range r.message().Names(r.body()) {
		confined := n.Match == layout.MatchExact || n.Match == layout.MatchPrefix && !checksNames
		covered := n.Entity == layout.EntityTopic || n.Entity == layout.EntityGroup || n.Entity == layout.EntityTransaction
		if err != nil || !confined || !covered {
			return true
		}
		named = true
	}
	return !altersConfigs(r.Key()) && (!named || rights.APIs()[r.Key()].Internal)
}

// The configs of a group that make a broker copy its records to another topic.
const (
	deadLetterConfigs = "errors.deadletterqueue."
	deadLetterTopic   = deadLetterConfigs + "topic.name"
	deadLetterCopies  = deadLetterConfigs + "copy.record.enable"
)

// enablesDeadLetters reports whether a config's value can make a broker copy records.
func enablesDeadLetters(name, value []byte) bool {
	value = bytes.TrimFunc(value, func(r rune) bool { return r <= ' ' }) // as Java does
	switch string(name) {
	case deadLetterTopic:
		return len(value) > 0
	case deadLetterCopies:
		return value != nil && string(value) != "false"
	}
	return false
}

// deadLetterGroups returns the groups for which a request enables dead letters, or nil. It closes a malformed one.
func (r *Request) deadLetterGroups() (groups map[string]bool) {
	if !altersConfigs(r.Key()) || !bytes.Contains(r.body(), []byte(deadLetterConfigs)) {
		return nil
	}
	set := func(kind int8, resource, name, value []byte) {
		if kind == fastcodec.ConfigResourceGroup && enablesDeadLetters(name, value) {
			if groups == nil {
				groups = make(map[string]bool)
			}
			groups[string(resource)] = true
		}
	}
	if r.Key() == fastcodec.AlterConfigs {
		var view alterconfigs.Request
		if r.Parse(&view) != nil {
			return nil
		}
		for resource := range view.Resources().All() {
			for config := range resource.Configs().All() {
				set(resource.ResourceType(), resource.ResourceName(), config.Name(), config.Value())
			}
		}
		return groups
	}
	var view incrementalalterconfigs.Request
	if r.Parse(&view) != nil {
		return nil
	}
	const deletes = 1 // a ConfigOperation
	for resource := range view.Resources().All() {
		for config := range resource.Configs().All() {
			if config.ConfigOperation() != deletes {
				set(resource.ResourceType(), resource.ResourceName(), config.Name(), config.Value())
			}
		}
	}
	return groups
}

// refuseGroups refuses some groups of a request.
func (r *Request) refuseGroups(groups map[string]bool, reason string) {
	if len(groups) == 0 {
		return
	}
	r.Reason(reason)
	r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
		if n.Entity == layout.EntityGroup && groups[string(n.Text)] {
			return fastcodec.CodeGroupAuthorizationFailed
		}
		return 0
	})
}

var errOnlyFetch = errors.New("a Handler has a function for Fetch, and share consumers would get around it: give it one for ShareFetch too")

// coveringShareFetch returns c with a link that refuses ShareFetch, before the first Handler that has
// a function for Fetch and none in that direction for ShareFetch. Without brokers, the last
// function for Fetch requests is no policy: it serves them.
func (c chain) coveringShareFetch(alone bool) chain {
	for i, l := range c {
		serves := alone && !c[i+1:].handlesRequest(fastcodec.Fetch)
		missesRequests := !serves && function(l.requests, fastcodec.Fetch) != nil && function(l.requests, fastcodec.ShareFetch) == nil
		missesResponses := l.needsNames(fastcodec.Fetch) && !l.needsNames(fastcodec.ShareFetch)
		if !l.builtIn && (missesRequests || missesResponses) { // Permit and Authorize cover both APIs
			refuses := link{requests: map[fastcodec.APIKey]func(*Request){fastcodec.ShareFetch: refuseShareFetch}}
			return slices.Insert(slices.Clip(c), i, refuses)
		}
	}
	return c
}

// refuseShareFetch refuses all topics, and logs why, since a client may show only the code.
func refuseShareFetch(r *Request) {
	r.session.warn("ShareFetch refused", errOnlyFetch)
	r.Reason(errOnlyFetch.Error())
	r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
		if n.Entity == layout.EntityTopic {
			return fastcodec.CodeTopicAuthorizationFailed
		}
		return 0
	})
}
