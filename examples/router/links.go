package main

import (
	"context"
	"slices"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// links are a session's connections to the brokers. Each works in a goroutine of its own, so one
// broker can't delay the request to another. Only the session's goroutine calls these methods.
type links struct {
	ctx     context.Context // ends with the session
	cluster *cluster
	all     []*link    // by the broker's index in the topology
	done    chan *link // yields a link when its exchange has ended
	timer   *time.Timer
}

func newLinks(ctx context.Context, c *cluster) *links {
	return &links{ctx: ctx, cluster: c, done: make(chan *link), timer: time.NewTimer(0)}
}

// link returns the link to broker n. It connects when it is first used.
func (ls *links) link(n int) *link {
	for len(ls.all) <= n {
		ls.all = append(ls.all, &link{index: len(ls.all)})
	}
	return ls.all[n]
}

// send starts an exchange with broker n, whose response is due after the timeout.
//
// It sends nothing if n isn't a broker, or if the broker still owes an earlier response. So a
// broker that has frozen delays one request, and the following ones fail its partitions at once.
func (ls *links) send(n int, h *fastcodec.RequestHeaderData, body fastcodec.Appender, timeout time.Duration) {
	ls.collect()
	l := ls.link(n)
	if n < firstBroker || l.busy {
		return
	}
	l.release()
	l.current = true
	// The link gets a copy, since the exchange may outlast the client's frame.
	if l.err = l.request.Request(h, body); l.err != nil {
		l.sent = false
		return
	}
	l.address, l.due = ls.cluster.topology.Load().brokers[n].address, time.Now().Add(timeout)
	l.busy, l.awaited = true, true
	if l.start == nil {
		l.start = make(chan struct{}, 1)
		go l.run(ls.ctx, ls.cluster, ls.done)
	}
	l.start <- struct{}{}
}

// wait returns when each exchange of the current request has ended or is overdue.
func (ls *links) wait() {
	for _, l := range ls.all {
		for l.awaited && l.busy && ls.next(l.due) {
		}
	}
	ls.collect()
}

// finish waits for the exchange with broker n to end, even if it is overdue. It returns false if
// the session ends first.
func (ls *links) finish(n int) bool {
	l := ls.link(n)
	for l.busy && ls.ctx.Err() == nil {
		ls.next(time.Now().Add(giveUp))
	}
	return !l.busy
}

// first returns a link that has answered the current request. It returns nil if all have failed,
// or after the timeout.
func (ls *links) first(timeout time.Duration) *link {
	deadline := time.Now().Add(timeout)
	for {
		if i := slices.IndexFunc(ls.all, (*link).answered); i >= 0 {
			return ls.all[i]
		}
		pending := slices.ContainsFunc(ls.all, func(l *link) bool { return l.current && l.busy })
		if !pending || !ls.next(deadline) {
			return nil
		}
	}
}

// next waits for an exchange to end. It reports whether one did before the deadline.
func (ls *links) next(deadline time.Time) bool {
	ls.timer.Reset(time.Until(deadline))
	select {
	case l := <-ls.done:
		l.busy = false
		return true
	case <-ls.timer.C:
	case <-ls.ctx.Done():
	}
	return false
}

// collect notes the exchanges that have ended, without waiting.
func (ls *links) collect() {
	for {
		select {
		case l := <-ls.done:
			l.busy = false
		default:
			return
		}
	}
}

// release ends the current request, and releases the responses to it. Exchanges that haven't ended
// go on.
func (ls *links) release() {
	for _, l := range ls.all {
		if l.current && !l.busy {
			l.release()
		}
		l.current, l.awaited = false, false
	}
}
