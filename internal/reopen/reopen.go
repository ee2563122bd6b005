// Package reopen marks the listeners that a proxy.Server may close and open again, as it does while a broker is down.
// A user's ListenFunc gets no such calls, since it may hand out sockets that the process has inherited.
package reopen

import (
	"context"
	"net"
)

// A Listener comes from a function that can listen at its address again once it is closed.
type Listener struct{ net.Listener }

// A ListenFunc is a function like [net.ListenConfig.Listen].
type ListenFunc = func(ctx context.Context, network, address string) (net.Listener, error)

// Allow returns a function like listen whose results have the type [Listener].
func Allow(listen ListenFunc) ListenFunc {
	return func(ctx context.Context, network, address string) (net.Listener, error) {
		l, err := listen(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return Listener{l}, nil
	}
}
