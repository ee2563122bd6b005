// What a Claim expects edits to add to its frames.

package budget

import "math"

// growth is the most that edits have added to a frame, also if they cut it afterwards.
type growth struct {
	kind  int
	rate  float64 // per byte
	added int     // in all
}

// room returns the size of the buffer for the copy of a frame of n bytes.
func (g *growth) room(n int) int {
	added := min(float64(n)*g.rate*17/16, 2*float64(g.added), math.MaxInt32/2)
	return frameBufferSize(Sum(n, max(int(added), 4<<10)))
}

// include makes g cover a copy that has needed so many bytes for its input.
func (g *growth) include(kind, input, needed int) {
	if added := needed - input; added > 0 {
		*g = growth{kind, max(g.rate, float64(added)/float64(input)), max(g.added, added)}
	}
}

// maxWasted is the number of frames with far too much room after which older growth is forgotten.
// A large edit that recurs less often allocates each time.
const maxWasted = 100

// noteWaste counts the current frame as one with far too much room, and reports whether it is time to forget.
func (c *Claim) noteWaste() bool {
	if c.counted {
		return false
	}
	c.counted = true
	c.wasted = (c.wasted + 1) % maxWasted
	return c.wasted == 0
}

// learn adjusts the expected growth to the current copy, which has needed so many bytes.
func (c *Claim) learn(needed int) {
	room := c.growth.room(c.input)
	c.growth.include(c.kind, c.input, needed)
	c.recent.include(c.kind, c.input, needed)
	switch {
	case needed > room:
		c.recent, c.wasted = growth{}, 0
	case max(needed, c.input) < room/4 && c.noteWaste():
		if c.recent.room(c.input) < room/4 {
			c.former, c.growth = c.growth, c.recent
			c.memory.surprise.Store(nil) // it may be a copy of the old growth
		}
		c.recent = growth{}
	}
}
