// Which bootstrap address a Server uses, and how it finds those that don't answer.

package cluster

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

const (
	// nextAddressAfter is how long one bootstrap address has before the next one is tried as
	// well (RFC 8305).
	nextAddressAfter = 250 * time.Millisecond
	// watchEvery is how often watchBootstrap asks each address.
	watchEvery = time.Minute
	// avoidFor is how long a bootstrap address that has failed is tried last. It exceeds
	// watchEvery, so that a frozen broker gets no clients between two questions.
	avoidFor = watchEvery * 3 / 2
)

// evidence says whether a bootstrap broker has answered a request, or has only accepted a connection.
type evidence int

const (
	accepted evidence = iota // it accepts connections, as a frozen broker does too
	answered                 // it answers requests
)

// anyBootstrap returns the result of open for the first bootstrap address at which it succeeds.
// Pass answered for shows if open waits for a response. Only a response clears an address's recent failure.
func anyBootstrap[T io.Closer](ctx context.Context, x *Cluster, open func(context.Context, string) (T, error), shows evidence) (T, error) {
	order := x.bootstrapOrder()
	result, winner, errs := firstOf(len(order), nextAddressAfter, func(i int) (T, error) { return open(ctx, order[i].address) })
	if winner < 0 {
		// Sorted, so that the same failures are logged once.
		slices.SortFunc(errs, func(a, b error) int { return cmp.Compare(a.Error(), b.Error()) })
		return result, errors.Join(errs...)
	}
	for i, r := range order[:winner] {
		x.noteBootstrap(r, errs[i])
	}
	if shows == answered || !order[winner].avoided() {
		x.noteBootstrap(order[winner], nil)
	}
	return result, nil
}

// avoided reports whether a bootstrap address has failed recently.
func (r *route) avoided() bool { return within(r.failed.Load(), avoidFor) }

// bootstrapOrder returns the bootstrap addresses in random order, those that failed last.
func (x *Cluster) bootstrapOrder() []*route {
	var good, bad []*route
	for _, i := range rand.Perm(len(x.options.Bootstrap)) {
		r := x.routes.get(x.options.Bootstrap[i])
		if r.avoided() {
			bad = append(bad, r)
		} else {
			good = append(good, r)
		}
	}
	return append(good, bad...)
}

// noteBootstrap records whether a bootstrap address has answered, and logs a change.
func (x *Cluster) noteBootstrap(r *route, err error) {
	switch {
	case err != nil && r.failed.Swap(new(time.Now())) == nil:
		x.options.Logger.Warn("bootstrap address doesn't answer", "address", r.address, "error", err)
	case err == nil && r.failed.Swap(nil) != nil:
		x.options.Logger.Info("bootstrap address answers again", "address", r.address)
	}
}

// watchBootstrap looks for frozen bootstrap brokers until the Server ends. discover can miss them,
// since it stops at the first broker that answers.
//
// The questions are spread over watchEvery. Asked at once, they would delay clients at a DialFunc that logs in.
func (x *Cluster) watchBootstrap(work *sync.WaitGroup) {
	all := x.options.Bootstrap
	if len(all) < 2 {
		return // clients have no other address to go to
	}
	pause := watchEvery / time.Duration(len(all))
	for i := 0; x.sleep(pause); i++ {
		address := all[i%len(all)]
		work.Go(func() { x.avoidIfFrozen(address) })
	}
}

// avoidIfFrozen asks a bootstrap broker for Metadata, and notes a failure if that times out.
func (x *Cluster) avoidIfFrozen(address string) {
	c, err := x.askBrokers(x.ctx, address)
	switch {
	case err == nil:
		c.Close()
	case isTimeout(err):
		x.noteBootstrap(x.routes.get(address), err)
	}
}
