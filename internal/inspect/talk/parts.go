// The files of which a capture consists, and whether their times fit together.

package talk

import (
	"bufio"
	"cmp"
	"maps"
	"time"

	"github.com/gopacket/gopacket/layers"
)

// part is a stretch of a capture during which tcpdump was surely running: a file, up to a jump in
// its times.
type part struct {
	first, end time.Time
	// adjoins says that it begins when the preceding part ends. If not, continued says that a
	// connection is in both, and paused that something shows a pause between them.
	adjoins, continued, paused bool
}

func (p *part) followsWithoutPause() bool { return p.adjoins || p.continued && !p.paused }

const (
	// maxParts is how many parts are told apart. The last one takes the rest.
	maxParts = 4 << 10
	// maxQuiet is the longest time without any packet that isn't taken for a pause of the capture.
	// Brokers close idle connections then.
	maxQuiet = 10 * time.Minute
	// maxJitter is how much the times of one connection's packets can be out of order, because a
	// network card has several queues.
	maxJitter = 10 * time.Millisecond
)

// see notes the time of a packet or frame.
func (t *Talk) see(at time.Time) {
	if len(t.parts) == 0 {
		t.Start, t.resumed, t.newFile = at, at, false
		t.parts = append(t.parts, part{first: at, end: at})
	}
	p := &t.parts[len(t.parts)-1]
	// Nearly all packets are in the same second as the one before them, which is quick to see.
	if t.newFile || at.Unix() != p.end.Unix() && (t.goesBack(at) || at.Sub(p.end) > maxQuiet) {
		t.beginPart(at, at.Sub(p.end))
	} else if at.After(p.end) {
		p.end = at
	}
	if at.After(t.End) {
		t.End = at
	}
	t.release(false)
}

// now returns the latest time in the current part. It is before End if files overlap.
func (t *Talk) now() time.Time { return t.parts[len(t.parts)-1].end }

// goesBack reports whether the time of the next packet or frame is too early for a mere reordering.
func (t *Talk) goesBack(at time.Time) bool {
	p := &t.parts[len(t.parts)-1]
	return p.end.Sub(at) > maxWait || t.newFile && at.Before(p.first)
}

// precededBy reports whether a packet is older than those that a connection has, and not merely reordered.
func (c *conn) precededBy(at time.Time) bool {
	return c.First.Sub(at) > maxJitter || c.t.wentBack && at.Before(c.Last)
}

// beginPart begins a part with a packet that comes step after the end of the preceding part.
func (t *Talk) beginPart(at time.Time, step time.Duration) {
	p := part{first: at, end: at, paused: t.goesBack(at)}
	if p.paused {
		t.wentBack = true
		t.Flush() // what follows is no retry of what came before
	}
	if p.adjoins = !p.paused && step.Abs() <= patience; !p.adjoins {
		t.resumed = at
	}
	if len(t.parts) == maxParts {
		t.parts, p.adjoins, p.paused = t.parts[:maxParts-1], false, true
	}
	t.parts, t.newFile = append(t.parts, p), false
}

// enterPart notes that a connection has a packet in the current part.
func (c *conn) enterPart() {
	c.entered = c.part
	for c.part < len(c.t.parts)-1 {
		c.part++
		c.t.parts[c.part].continued = true
	}
}

// missPart notes a gap in a connection. If the connection's last packet is its first in a part, the
// capture has paused before that part.
func (c *conn) missPart() {
	for i := c.entered + 1; i <= c.part; i++ {
		c.t.parts[i].paused = true
		c.t.Stats.Paused = true
	}
}

// observedUntil returns up to when the capture would have shown the packets of a connection whose
// last one is in the part with the index i.
func (t *Talk) observedUntil(i int) time.Time {
	for i+1 < len(t.parts) && t.parts[i+1].followsWithoutPause() {
		i++
	}
	return t.parts[i].end
}

// Outline says where a file of packets and its connections begin and end.
type Outline struct {
	First, last  time.Time            // zero if the packets have no times
	Empty        bool                 // the file is intact, and has no packet
	Begins, Ends map[Direction]uint32 // sequence numbers; Begins lacks what begins with a SYN, or in a file that was joined
}

// Direction is one direction of a connection. It is a third of the size of two gopacket.Flows, which
// matters because the outlines of all files are in memory at once.
type Direction struct {
	from, to         [16]byte
	fromPort, toPort layers.TCPPort
}

// ReadOutline reads a whole pcap or pcapng, or only its first packet. It stops at damage.
func ReadOutline(r *bufio.Reader, whole bool) Outline {
	o, d := Outline{Empty: true, Begins: map[Direction]uint32{}, Ends: map[Direction]uint32{}}, newDecoder(map[string]int{})
	err := eachPacket(r, func(p *packet, _ bool) bool {
		o.First, o.last, o.Empty = cmp.Or(o.First, p.at), p.at, false
		if d.decode(p) {
			o.add(d)
		}
		return whole
	})
	o.Empty = o.Empty && err == nil
	return o
}

// add notes the segment that d has decoded.
func (o *Outline) add(d *decoder) {
	key := Direction{fromPort: d.tcp.SrcPort, toPort: d.tcp.DstPort}
	copy(key.from[:], d.flow.Src().Raw())
	copy(key.to[:], d.flow.Dst().Raw())
	end := d.tcp.Seq + uint32(len(d.tcp.Payload)+max(d.cut, 0))
	if d.tcp.SYN || d.tcp.FIN {
		end++
	}
	switch before, known := o.Ends[key]; {
	case !known && len(o.Ends) >= 2*maxConns:
	case d.tcp.SYN, known && int32(end-before) > 0:
		o.Ends[key] = end
	case !known:
		o.Begins[key], o.Ends[key] = d.tcp.Seq, end
	default:
		if begin, open := o.Begins[key]; open && begin-d.tcp.Seq < 1<<24 { // it was overtaken, within a TCP window
			o.Begins[key] = d.tcp.Seq
		}
	}
}

// Fit is positive if a file continues an earlier one, and negative if a connection lacks bytes in a pause between
// them. It is higher if they share more connections or, at equal numbers, if the earlier file has fewer.
func (o *Outline) Fit(earlier *Outline) int64 {
	step, shared := o.First.Sub(earlier.last), 0
	smaller := o.Begins
	if len(earlier.Ends) < len(smaller) {
		smaller = earlier.Ends
	}
	for key := range smaller {
		begin, open := o.Begins[key]
		if before, known := earlier.Ends[key]; known && open {
			gap := int32(begin - before) // negative if a segment is sent again; 1 after a keep-alive
			if gap > 1 && step > maxJitter {
				return -1
			}
			if gap != 0 && step < -maxJitter || !o.First.After(earlier.First) {
				return 0
			}
			shared++
		}
	}
	return max(0, int64(shared)<<32-int64(len(earlier.Ends)))
}

// Join moves the connections of an earlier file to o, which continues it. It copies the smaller of their maps.
func (o *Outline) Join(earlier *Outline) {
	for key := range o.Begins {
		if before, known := earlier.Ends[key]; known {
			if int32(o.Ends[key]-before) < 0 { // o only repeats a segment
				o.Ends[key] = before
			}
			delete(o.Begins, key)
		}
	}
	if len(earlier.Ends) > len(o.Ends) {
		maps.Copy(earlier.Ends, o.Ends)
		o.Ends = earlier.Ends
	} else {
		for key, end := range earlier.Ends {
			if _, own := o.Ends[key]; !own {
				o.Ends[key] = end
			}
		}
	}
	earlier.Ends = nil
}
