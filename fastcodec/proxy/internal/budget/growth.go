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

// maxWasted is the number of copies with far too much room after which a Claim expects only their own growth,
// and that of the copies between them. A large edit that recurs less often allocates each time.
const maxWasted = 100

// learn adjusts the expected growth to the current copy, which has needed so many bytes.
func (c *Claim) learn(needed int) {
	room := c.growth.room(c.input)
	c.growth.include(c.kind, c.input, needed)
	c.recent.include(c.kind, c.input, needed)
	if max(needed, c.input) < room/4 {
		c.wasted++
	}
	if c.wasted == maxWasted && c.recent.room(c.input) < room/4 {
		c.growth = c.recent
		c.memory.surprise.Store(nil) // it may be a copy of the old growth
	}
	if c.wasted == maxWasted || needed > room {
		c.recent, c.wasted = growth{}, 0
	}
}
