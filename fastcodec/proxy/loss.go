// The warning about delayed records with acks 0, whose producer can't learn that they are lost.

package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"io"
)

// warnOfLoss warns if the connection of a producer with acks 0 has ended with requests that a function or Hold delayed.
func (c *conn) warnOfLoss() {
	const text = "records with acks 0 may be lost" // the remaining requests can be of another API
	s := &c.session
	if !c.dropped.Load() || !s.unacknowledged.Load() {
		return
	}
	if _, inFrame := errors.AsType[*FrameError](c.err); inFrame {
		return // such as a refusal, which is reported anyway
	}
	switch {
	case c.err == errLeft:
		s.warn(text, fmt.Errorf("%w: use acks 1, or shorten the wait", c.err))
	case s.delayed: // the backlog outlasts the Hold
		s.warn(text, fmt.Errorf("the connection ended after a Hold had delayed its requests: %w", cmp.Or(c.err, io.EOF)))
	}
}
