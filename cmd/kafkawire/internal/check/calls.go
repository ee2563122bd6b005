package check

import (
	"fmt"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
)

// call is a request that has no response yet.
type call struct {
	key           fastcodec.APIKey
	version       int16
	correlationID int32
}

// calls has the requests without a response on each connection of a capture. It checks that
// each response belongs to one of them.
type calls struct {
	byConn map[int][]call
	off    bool // there are too many connections to check
}

// maxConns and maxCalls limit what calls remembers. Some requests never get a response:
// Produce with acks 0.
const (
	maxConns = 1 << 14
	maxCalls = 1 << 12 // per connection
)

func (c *calls) reset() { *c = calls{byConn: map[int][]call{}} }

// see remembers a request, or finds the request of a response. A response is also valid on a
// connection without requests, since captures can be excerpts.
func (c *calls) see(l *capture.Line, p *parts) error {
	conn := l.Int("conn")
	c.off = c.off || len(c.byConn) > maxConns
	if l.Err != nil || c.off {
		return l.Err
	}
	if !p.frame.Response {
		waiting := append(c.byConn[conn], call{p.Key, p.Version, p.request.CorrelationID()})
		c.byConn[conn] = waiting[max(0, len(waiting)-maxCalls):]
		return nil
	}
	waiting, ok := c.byConn[conn]
	want := call{p.Key, p.Version, p.answer.CorrelationID()}
	i := slices.Index(waiting, want)
	switch {
	case i >= 0:
		c.byConn[conn] = slices.Delete(waiting, i, i+1)
	case ok && len(waiting) < maxCalls:
		return fmt.Errorf("answers no request of connection %d: frame offset %d: correlation id %d", conn, fastcodec.SizePrefix, want.correlationID)
	}
	return nil
}
