package pool

import (
	"sync"
	"weak"
)

// oversize has the latest blocks above the largest class, until the next garbage collection. An edit of a
// batch needs two. Without reuse, a series of such batches would fill the heap up to twice their size.
var oversize weakBlocks

// weakBlocks are spare blocks that the garbage collector may free at any time.
type weakBlocks struct {
	mu     sync.Mutex
	blocks [2]weak.Pointer[Block] // newest first
}

// get removes and returns the smallest block with room for size bytes, or an empty one.
func (w *weakBlocks) get(size int) *Block {
	w.mu.Lock()
	defer w.mu.Unlock()
	var best *Block
	slot := 0
	for i, p := range w.blocks {
		if b := p.Value(); b != nil && cap(b.B) >= size && (best == nil || cap(b.B) < cap(best.B)) {
			best, slot = b, i
		}
	}
	if best == nil {
		return New(0)
	}
	w.blocks[slot] = weak.Pointer[Block]{}
	return best
}

func (w *weakBlocks) put(b *Block) {
	b.Reset()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.blocks[0].Value() != nil {
		w.blocks[1] = w.blocks[0]
	}
	w.blocks[0] = weak.Make(b)
}
