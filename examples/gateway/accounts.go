package main

import (
	"context"
	"sync"
	"time"
)

// accounts has a meter for each user who is connected, or hasn't yet paid for all bytes. It leaves
// Session.Value to other Handlers, since all in a chain share it.
type accounts struct {
	running context.Context
	rate    int

	mu          sync.Mutex
	byUser      map[string]*account
	connections map[connectionID]*connection
}

type account struct {
	meter

	// These are guarded by accounts.mu.
	connections int
	closing     bool // a timer will call closeIfIdle
}

// A connectionID identifies a connection by its context. Another user can log in on it later.
type connectionID struct {
	ctx  context.Context
	user string
}

func newAccounts(running context.Context, rate int) *accounts {
	return &accounts{running: running, rate: rate, byUser: map[string]*account{}, connections: map[connectionID]*connection{}}
}

// connection returns a user's connection that ends with ctx, and whether it is new.
func (a *accounts) connection(ctx context.Context, user string) (c *connection, first bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	id := connectionID{ctx, user}
	if c := a.connections[id]; c != nil {
		return c, false
	}
	owner := a.byUser[user]
	if owner == nil {
		owner = &account{meter: meter{running: a.running, rate: a.rate, paidAt: time.Now()}}
		a.byUser[user] = owner
	}
	c = &connection{ctx: ctx, meter: &owner.meter}
	a.connections[id] = c
	owner.connections++
	context.AfterFunc(ctx, func() { a.leave(id) })
	return c, true
}

// leave forgets a connection that has ended.
func (a *accounts) leave(id connectionID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.connections, id)
	a.byUser[id.user].connections--
	a.closeIfIdle(id.user)
}

// closeIfIdle drops an account without connections. It first waits until all is paid for, or a
// user could shed a debt by connecting again.
func (a *accounts) closeIfIdle(user string) {
	owner := a.byUser[user]
	if owner.connections > 0 || owner.closing {
		return
	}
	unpaid := owner.unpaid()
	if unpaid <= 0 {
		delete(a.byUser, user)
		return
	}
	owner.closing = true
	time.AfterFunc(unpaid, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		owner.closing = false
		a.closeIfIdle(user)
	})
}
