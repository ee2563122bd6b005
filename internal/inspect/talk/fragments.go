package talk

import (
	"bytes"
	"time"

	"github.com/gopacket/gopacket"
	"github.com/gopacket/gopacket/ip4defrag"
	"github.com/gopacket/gopacket/layers"
)

const (
	// maxFragmentBytes bounds the memory of incomplete datagrams. A fragment counts as its payload
	// plus fragmentCost.
	maxFragmentBytes = 16 << 20
	fragmentCost     = 1 << 10
	// maxFragmentAge is how long fragments wait, as in Linux. Later, the id is another datagram's.
	maxFragmentAge = 30 * time.Second

	strayFragments = "IP fragments that give no whole packet"
)

// fragments holds IP datagrams until they are complete.
type fragments struct {
	datagrams map[datagramID]*datagram
	held      int
}

type datagramID struct {
	flow     gopacket.Flow
	id       uint32
	protocol layers.IPProtocol
}

// datagram has a defragmenter of its own, since gopacket's doesn't tell or limit what it holds.
// Fragments of IPv6 are passed to it as IPv4: offsets and flags mean the same.
type datagram struct {
	*ip4defrag.IPv4Defragmenter
	first           time.Time
	fragments, held int
}

// defragment adds a fragment. If its datagram is now complete, it returns the payload and its type.
func (d *decoder) defragment(id datagramID, offset uint16, more bool, payload []byte, at time.Time) (gopacket.LayerType, []byte) {
	if d.cut > 0 {
		return d.skip(strayFragments)
	}
	if d.datagrams == nil || d.held > maxFragmentBytes {
		d.dropFragments()
	}
	if g := d.datagrams[id]; g != nil && at.Sub(g.first) > maxFragmentAge {
		d.ignore(d.remove(id), strayFragments)
	}
	g := d.datagrams[id]
	if g == nil {
		g = &datagram{IPv4Defragmenter: ip4defrag.NewIPv4Defragmenter(), first: at}
		d.datagrams[id] = g
	}
	g.fragments++
	g.held += len(payload) + fragmentCost
	d.held += len(payload) + fragmentCost

	ip := &layers.IPv4{IHL: 5, Length: uint16(20 + len(payload)), FragOffset: offset}
	ip.Payload = bytes.Clone(payload)
	if more {
		ip.Flags = layers.IPv4MoreFragments
	}
	switch whole, err := g.DefragIPv4WithTimestamp(ip, at); {
	case err != nil:
		d.ignore(d.remove(id), strayFragments)
	case whole != nil:
		d.remove(id)
		return id.protocol.LayerType(), whole.Payload
	}
	return noLayer, nil
}

// remove forgets a datagram, and returns the number of its fragments.
func (f *fragments) remove(id datagramID) int {
	g := f.datagrams[id]
	delete(f.datagrams, id)
	f.held -= g.held
	return g.fragments
}

// dropFragments skips all fragments that wait.
func (d *decoder) dropFragments() {
	for _, g := range d.datagrams {
		d.ignore(g.fragments, strayFragments)
	}
	d.fragments = fragments{datagrams: map[datagramID]*datagram{}}
}
