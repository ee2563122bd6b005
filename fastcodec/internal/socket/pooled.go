package socket

import (
	"slices"
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec/internal/pool"
)

// Pooled is [Memory] without a budget. It never waits. The zero value is ready for use.
type Pooled struct {
	wait   []byte
	inputs []*pool.Block // two while a frame moves to a larger one, the older first
}

const (
	// waitBuffer is the size of the buffer that each side of an idle Link keeps if its socket is hidden.
	waitBuffer = 4 << 10
	// largeMost is how many large read buffers the process lends. Stalled peers and blocked functions keep theirs.
	largeMost = 64
)

var largeInUse atomic.Int32

func (p *Pooled) WaitBuffer() []byte {
	if p.wait == nil {
		p.wait = make([]byte, waitBuffer)
	}
	return p.wait
}

func (*Pooled) LargeReadBuffer() []byte {
	if largeInUse.Add(1) > largeMost {
		largeInUse.Add(-1)
		return nil
	}
	return ReadBuffer(LargeBuffer)
}

func (*Pooled) PutReadBuffer(b []byte) {
	if len(b) == LargeBuffer {
		largeInUse.Add(-1)
	}
	PutReadBuffer(b)
}

func (p *Pooled) Input(n, _ int) []byte {
	b := pool.Get(n)
	p.inputs = append(p.inputs, b)
	return b.B[:cap(b.B)]
}

func (p *Pooled) Put([]byte) {
	pool.Put(p.inputs[0])
	p.inputs = slices.Delete(p.inputs, 0, 1)
}

func (*Pooled) Stranger() bool { return false }
func (*Pooled) Capacity() int  { return MediumBuffer }

// Reserves returns true, so that the Reader always settles, and resumes the yields that a large frame has deferred.
func (*Pooled) Reserves() bool { return true }

// Only a budget needs these.

func (*Pooled) Settle(_, _ []byte) {}
func (*Pooled) Progress(int)       {}
func (*Pooled) Trim()              {}
func (*Pooled) CountBuffer(int)    {}
func (*Pooled) ExemptBuffer()      {}
func (*Pooled) CountBacklog(int)   {}
func (*Pooled) SetArriving(bool)   {}
