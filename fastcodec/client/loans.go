package client

import (
	"reflect"
	"slices"
	"sync"
	"weak"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// A Conn remembers at most this many responses, with at most this many bytes besides the
// newest one. Older ones stay valid; the garbage collector gets their frames, not the pool.
const (
	maxLoans     = 64
	maxLoanBytes = 16 << 20
)

// lender holds the loans of a Conn while that is in use. An idle Conn forgets them after two
// garbage collections, so that a frame lives only as long as a response reads it.
type lender struct {
	loans weak.Pointer[loans]
	// recent keeps the loans alive. It can't also find them: Get may miss what another thread put.
	recent sync.Pool
}

// use returns the loans, and keeps them through the next collection.
func (l *lender) use() *loans {
	current := l.loans.Value()
	if current == nil {
		current = new(loans)
		l.loans = weak.Make(current)
	}
	l.recent.Get() // so that the pool doesn't grow with each call
	l.recent.Put(current)
	return current
}

// loans records which frame each response reads, oldest first. A frame returns to its pool
// only when its own response is used again, so no call overwrites another caller's response.
type loans struct {
	list  []loan
	bytes int
}

type loan struct {
	resp  fastcodec.Message
	frame fastcodec.Frame
}

// lend notes that resp reads frame from now on, and releases the frame that it read before.
func (l *loans) lend(resp fastcodec.Message, frame fastcodec.Frame) {
	if reflect.TypeOf(resp).Kind() != reflect.Pointer {
		return // it has no identity
	}
	for i, old := range slices.Backward(l.list) {
		if old.resp == resp {
			l.remove(i)
			old.frame.Release()
			break
		}
	}
	for len(l.list) >= maxLoans || l.bytes > maxLoanBytes {
		l.remove(0)
	}
	l.list = append(l.list, loan{resp, frame})
	l.bytes += len(frame.Payload())
}

func (l *loans) remove(i int) {
	l.bytes -= len(l.list[i].frame.Payload())
	l.list = slices.Delete(l.list, i, i+1)
}
