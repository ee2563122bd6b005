// How a connection ends because of who its client is: at Server.Disconnect, or for want of a name.

package proxy

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec/internal/sasl"
)

// Disconnect ends the connections whose principal matches, and returns their number. Requests in flight
// get no response. Any goroutine may call Disconnect, also a Handler's function. match gets principals as
// [Session.RawPrincipal] returns them, but none without a name. It is called only before Disconnect returns.
//
// A client that is logging in counts as the user that it claims to be. So if you first make your checks
// refuse a user, and then call Disconnect, no connection of that user remains. Any client whose name
// shows only after its check, as in a TLS handshake, has to connect again if the call overlaps that check.
func (s *Server) Disconnect(match func(Principal) bool) int {
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	matches := func(p Principal) bool { return p.Name != "" && match(p) }
	var ending sync.WaitGroup
	defer ending.Wait()
	n := 0
	for _, c := range conns {
		who := &c.session.identity
		accepted, claimed := who.look()
		if !c.hasEnded() && (matches(accepted) || matches(claimed)) && who.bar(errDisconnected) {
			n++
			ending.Go(func() { c.end(errDisconnected) }) // closing a connection can block
		}
	}
	return n
}

var errDisconnected = outage{errors.New("ended by Server.Disconnect")}

// noName stands in for a name that the proxy can't read. Unlike "", it begins no topic's name.
const noName = "\x00unknown"

// lacksName reports whether the client has logged in, and who isn't a user's name.
func (l *login) lacksName(who Principal) bool {
	return (who.Name == "" || who.Token) && l.Succeeded && l.Phase != sasl.Refused
}

// noNameError ends the connection of a client whose name a function has asked for in vain.
func noNameError(claim string) error {
	return fmt.Errorf("a function asks who the client is, and its login doesn't show the user's name: use PLAIN, SCRAM, "+
		"a certificate or a JWT with the claim %q (Options.NameClaim), or handle such clients with Session.RawPrincipal", claim)
}

// An identity shows other goroutines who a client is, and lets them bar it.
type identity struct {
	barred atomic.Pointer[error] // the reason
	logins int                   // of the session at the last call of accept; only for its owner

	mu                sync.Mutex
	accepted, claimed Principal
	seen              bool // by Disconnect, since the current check began
}

// bar keeps the session from calling further Handlers, and ends the connection before anything more is
// written. It reports whether err is the first reason.
func (x *identity) bar(err error) bool { return x.barred.CompareAndSwap(nil, &err) }

// err returns the reason for which the client is barred, or nil.
func (x *identity) err() error {
	if err := x.barred.Load(); err != nil {
		return *err
	}
	return nil
}

// look returns the names that Disconnect has to match.
func (x *identity) look() (accepted, claimed Principal) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.seen = true
	return x.accepted, x.claimed
}

// claim notes the name in a step of a login, before anybody checks it. A handshake begins a new check.
func (x *identity) claim(who sasl.Principal, isHandshake bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if isHandshake || x.claimed.Name == "" { // later steps show the name that a Handler has put in
		x.claimed = Principal(who)
	}
	x.seen = x.seen && !isHandshake
}

// accept notes the result of a login or a TLS handshake. If Disconnect has passed the connection
// over during that check, and couldn't see the name, accept bars the client.
func (x *identity) accept(who Principal, logins int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.seen && who.Name != "" && who != x.accepted && who != x.claimed {
		x.bar(errDisconnected)
	}
	x.accepted, x.claimed, x.logins = who, Principal{}, logins
}

// identify waits for the first bytes of a request, and notes the name in the client's certificate. It does that
// as soon as the handshake is complete, so that only a Disconnect during the handshake has to bar the client.
func (c *conn) identify() error {
	s := &c.session
	note := sync.OnceValue(func() error {
		err := s.checkCertificate()
		s.identity.accept(s.RawPrincipal(), 0)
		return err
	})
	if secure, ok := c.client.(*tls.Conn); ok && secure.ConnectionState().HandshakeComplete {
		note()
	}
	if err := c.first(); err != nil {
		return err
	}
	return cmp.Or(note(), s.identity.err())
}

// checkIdentity follows each call of the session. It returns an error if the call's output must not be written.
func (s *Session) checkIdentity() error {
	if s.identity.logins != s.auth.Logins {
		s.identity.accept(s.RawPrincipal(), s.auth.Logins)
	}
	return s.identity.err()
}
