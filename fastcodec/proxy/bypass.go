// The warning that a Handler edits the records of Fetch and not those of ShareFetch, or the reverse.

package proxy

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// bypass holds what is known of the Handlers' edits in the responses of one of the two APIs.
type bypass struct {
	suspected atomic.Bool // a Handler edits the other API, and may leave this one to another function
	settled   atomic.Bool // a Handler has edited this API, or the warning was logged
}

func (p *Proxy) bypassOf(key fastcodec.APIKey) *bypass {
	if key == fastcodec.Fetch {
		return &p.bypasses[0]
	}
	return &p.bypasses[1]
}

func otherFetch(key fastcodec.APIKey) fastcodec.APIKey {
	if key == fastcodec.Fetch {
		return fastcodec.ShareFetch
	}
	return fastcodec.Fetch
}

// noteEdit notes that a link calls EditRecords, and warns if no function can do so for the other API.
func (p *Proxy) noteEdit(key fastcodec.APIKey, by link) {
	if b := p.bypassOf(key); !b.settled.Load() {
		b.settled.Store(true)
	}
	other := otherFetch(key)
	hasOther := by.responses[other] != nil || by.requests[other] != nil
	if hasOther || slices.Max(p.rules[other][:]) == refused {
		return
	}
	onlyOther := func(l link) bool {
		return !l.hides && !l.noLookups && l.responses[other] != nil && l.responses[key] == nil
	}
	if by.responses[AnyAPI] == nil && !slices.ContainsFunc(p.handler, onlyOther) {
		p.warnOfBypass(other)
	} else if b := p.bypassOf(other); !b.suspected.Load() {
		b.suspected.Store(true) // only records can show whether that function edits, or just counts
	}
}

// checkBypass warns if a response with records has passed the function that was suspected not to edit them.
func (s *Session) checkBypass(e *entry, frame []byte) {
	p, key := s.proxy, e.key()
	if b := p.bypassOf(key); !b.suspected.Load() || b.settled.Load() {
		return
	}
	s.editFetched(e, frame, func(rewrite.Topic) func(records.Record, *records.Edit) { // a malformed response has no records
		p.warnOfBypass(key)
		return nil
	})
}

// warnOfBypass logs once. It skips the limits of p.log, which could leave out the only line.
func (p *Proxy) warnOfBypass(key fastcodec.APIKey) {
	p.warnedOfBypass.Do(func() {
		p.bypassOf(key).settled.Store(true)
		p.log.log.Warn("clients may read records unedited", "error", fmt.Errorf("a Handler edits the records of %v, but not those of %v: "+
			"edit both, use Edits.Records, or put %[2]v in Edits.Versions.Hide", otherFetch(key), key))
	})
}
