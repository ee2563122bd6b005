// Error codes that are normal steps of the protocol.

package talk

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// isStep reports whether a code only tells the client what to do next.
func isStep(key fastcodec.APIKey, code fastcodec.ErrorCode) bool {
	switch code {
	case fastcodec.CodeUnsupportedVersion: // KIP-511
		return key == fastcodec.APIVersions
	case fastcodec.CodeMemberIDRequired: // KIP-394
		return key == fastcodec.JoinGroup
	case fastcodec.CodeGroupIDNotFound: // clients then ask for a classic group with DescribeGroups
		return key == fastcodec.ConsumerGroupDescribe
	case fastcodec.CodeRebalanceInProgress:
		return key == fastcodec.Heartbeat || key == fastcodec.JoinGroup || key == fastcodec.SyncGroup
	}
	return false
}

// isNotYet reports whether a code can mean that the broker is still preparing something: a topic
// that is created on first use, a coordinator, or the end of a transaction. The same codes also stand
// for lasting faults, so they are normal only if a retry succeeds within maxRetryTime.
func isNotYet(key fastcodec.APIKey, code fastcodec.ErrorCode) bool {
	switch code {
	case fastcodec.CodeUnknownTopicOrPartition, fastcodec.CodeLeaderNotAvailable:
		return key == fastcodec.Metadata
	case fastcodec.CodeUnstableOffsetCommit:
		return true
	}
	return isOfCoordinator(code)
}

// isOfCoordinator reports whether a code says that a coordinator isn't ready for a request.
func isOfCoordinator(code fastcodec.ErrorCode) bool {
	switch code {
	case fastcodec.CodeCoordinatorNotAvailable, fastcodec.CodeCoordinatorLoadInProgress, fastcodec.CodeNotCoordinator,
		fastcodec.CodeConcurrentTransactions:
		return true
	}
	return false
}

// all reports whether all error codes of an exchange are of a kind.
func (x *Exchange) all(is func(fastcodec.APIKey, fastcodec.ErrorCode) bool) bool {
	return !slices.ContainsFunc(x.Errors, func(e Error) bool { return !is(x.Key, e.Code) })
}

const (
	maxRetryTime = 5 * time.Second
	maxDelayed   = 20_000
)

// delayed is a report that waits for the outcome of a retry, or follows one that does.
type delayed struct {
	conn     Conn      // as it was
	exchange Exchange  // without a Conn if the report is that conn has ended
	deadline time.Time // for a retry
	failures []failure // of exchange, that a retry can make normal
	open     int       // of those, the ones for which none has yet
	fallback *route    // if ::1 has refused conn; clients of "localhost" then try 127.0.0.1
	blamed   *route    // if conn's failure is put down to an advertised address
}

// exchanged reports an exchange, as soon as it is known whether its codes are normal.
func (t *Talk) exchanged(x *Exchange) {
	if t.Exchanged == nil {
		return
	}
	x.Normal = len(x.Errors) > 0 && x.all(isStep)
	if x.keyed {
		t.succeed(x, &t.body)
	}
	if (!x.keyed || len(x.Errors) == 0) && len(t.delayed) == 0 {
		t.reported = *x // so that x isn't allocated
		t.Exchanged(&t.reported)
		return
	}
	d := &delayed{conn: *x.Conn, exchange: *x, deadline: t.now().Add(maxRetryTime)}
	d.exchange.Conn, d.exchange.Errors = &d.conn, slices.Clone(x.Errors)
	if x.keyed {
		t.await(d, &t.body)
	}
	t.delayed = append(t.delayed, d)
	t.release(false)
}

// ended reports the end of a connection in its turn.
func (t *Talk) ended(c *conn) {
	if t.Ended == nil {
		return
	}
	d := &delayed{conn: c.Conn}
	if !c.accepted && c.closed && c.Broker.Addr() == netip.IPv6Loopback() {
		d.fallback, d.deadline = c.route, t.now().Add(maxRetryTime)
	} else if !c.accepted && c.Failed && c.misled() != "" {
		d.blamed, d.deadline = c.route, t.now().Add(maxRetryTime)
	}
	t.delayed = append(t.delayed, d)
	t.release(false)
}

// Flush makes the reports that wait for a retry. Call it when a live capture has been silent for a
// while; the reader that AddPackets waits for may do so.
func (t *Talk) Flush() { t.release(true) }

// Waiting reports whether Flush has something to do.
func (t *Talk) Waiting() bool { return len(t.delayed) > 0 }

// release passes on the reports that needn't wait any longer, or all.
func (t *Talk) release(all bool) {
	for len(t.delayed) > 0 {
		d := t.delayed[0]
		switch {
		case d.open == 0 && d.fallback == nil && d.blamed == nil:
		case d.fallback != nil && d.fallback.ipv4:
			d.conn.Ending, d.conn.Failed = "refused: the broker listens at 127.0.0.1 only", false
		case d.blamed != nil && d.blamed.reached:
			failure, _, _ := strings.Cut(d.conn.Ending, ";")
			d.conn.Ending = failure + ": the address accepts a later connection"
		case !all && len(t.delayed) < maxDelayed && !t.now().After(d.deadline):
			return
		}
		if len(d.failures) > 0 {
			t.settle(d)
		}
		t.delayed[0], t.delayed = nil, t.delayed[1:]
		if d.exchange.Conn != nil {
			t.Exchanged(&d.exchange)
		} else {
			t.Ended(&d.conn)
		}
	}
}
