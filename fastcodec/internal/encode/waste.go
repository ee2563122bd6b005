package encode

// Waste notices a program that removes what it has added to a struct, and never refills it.
// The slabs would grow for ever, and keep old frames alive.
//
// A struct gives up its memory if it has less than about 1/16 of the partitions that it was given
// since its last refill. Until the next refill, it then allocates like a new struct.
type Waste struct {
	room    int // an estimate of the added partitions; counting each would slow AddPartition
	takes   int // how often room was taken
	checked int // room when Due last returned true
}

// Room and takes count only from these limits, so that a program can filter a message while it fills it.
// Large messages reach the first. Many small ones, each of which may refer to a large frame, reach the second.
const (
	freeRoom  = 1 << 14
	freeTakes = 256
)

// hugeRoom is the room above which a struct is huge. Its slab then has up to four times as many elements.
const hugeRoom = 1 << 16

// IsHuge reports whether topics before the last must grow on the heap. Their arrays move when they grow,
// and a slab would keep the old ones, which doubles the memory that a request can make a server need.
func (w *Waste) IsHuge() bool { return w.room > hugeRoom }

// Count counts room for n partitions.
func (w *Waste) Count(n int) {
	w.room += n
	w.takes++
}

// Due is like Count, and reports whether it is time to call Wasted. The caller must visit all
// topics for that, so the more there are, the less often Due returns true.
func (w *Waste) Due(n, topics int) bool {
	w.Count(max(n, 1)) // an estimate can round down to 0
	if w.room-w.checked < 32*topics || w.room < freeRoom && w.takes < freeTakes {
		return false
	}
	w.checked = w.room
	return true
}

// Wasted reports whether a struct with that many partitions must give up its memory.
func (w *Waste) Wasted(partitions int) bool {
	if w.room < freeRoom {
		return partitions < w.takes/32 // leniently, since so few partitions vary much
	}
	return partitions < w.room/16
}
