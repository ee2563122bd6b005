// Files of packets: pcap and pcapng.

package talk

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"slices"
	"strconv"
	"time"

	"github.com/gopacket/gopacket/layers"
	"github.com/gopacket/gopacket/pcapgo"
)

const ngMagic = 0x0a0d0d0a // of a pcapng

// pcapFormat is what the magic number of a pcap stands for.
type pcapFormat struct {
	header int           // bytes before each packet
	unit   time.Duration // of the fraction in its timestamp
}

var pcapFormats = map[uint32]pcapFormat{
	0xa1b2c3d4: {16, time.Microsecond},
	0xa1b23c4d: {16, time.Nanosecond},
	0xa1b2cd34: {24, time.Microsecond}, // "modified" pcap, which adds interface and protocol
}

// IsPackets reports whether a file with these first 4 bytes is a pcap or a pcapng.
func IsPackets(magic []byte) bool {
	m := binary.BigEndian.Uint32(magic)
	return m == ngMagic || pcapFormats[m].header > 0 || pcapFormats[bits.ReverseBytes32(m)].header > 0
}

// beginSize is the number of bytes that BeginsFile needs.
const beginSize = 12

// BeginsFile is like IsPackets, but looks at enough bytes to find a file within other data.
func BeginsFile(b []byte) bool {
	return len(b) >= beginSize && (sectionOrder(b) != nil || beginsPcap(b))
}

func beginsPcap(b []byte) bool {
	version := binary.BigEndian.Uint32(b[4:]) // 2.0 to 2.7, in either order
	return (version&^7 == 2<<16 || version&^(7<<8) == 2<<24) && IsPackets(b) && binary.BigEndian.Uint32(b) != ngMagic
}

// packet is a packet in a file. Its data is valid until the next is read.
type packet struct {
	data []byte
	link layers.LinkType
	at   time.Time // zero if the file doesn't say
	size int       // before the capture cut it; some tools write a wrong one
}

// AddPackets reads a pcap or pcapng to its end, or up to damage. It leaves the connections open for
// the next file. Call Close after the last one.
func (t *Talk) AddPackets(r *bufio.Reader) error {
	if t.packets == nil {
		t.begin()
		t.packets, t.decoder = newAssembler(t), newDecoder(t.Stats.Ignored)
	}
	a, d := t.packets, t.decoder
	d.knownLink = false
	var last *packet
	err := eachPacket(r, func(p *packet, first bool) bool {
		last, t.newFile = p, t.newFile || first
		t.date(p)
		if d.decode(p) {
			a.add(d.flow, &d.tcp, d.cut, p.at)
		}
		return true
	})
	if err == nil && last != nil && !d.knownLink {
		return fmt.Errorf("packets of link type %d (%v), want Ethernet, IP, loopback or Linux cooked", last.link, last.link)
	}
	return err
}

// eachPacket calls do until it returns false. first says that the packet begins a file; cat can have joined several.
func eachPacket(r *bufio.Reader, do func(p *packet, first bool) bool) error {
	r = bufio.NewReaderSize(r, 128<<10)
	next, err := openPackets(r)
	if err != nil {
		return fileError(err)
	}
	var p packet
	for err == nil {
		for first := true; err == nil; first = false {
			if err = next(&p); err == nil && !do(&p, first) {
				return nil
			}
		}
		if err == io.EOF && r.Buffered() > 0 {
			next, err = openPackets(r)
		}
	}
	if err == io.EOF {
		return nil
	}
	return fileError(err)
}

// date notes the time of a packet. One without a time gets that of the preceding packet.
func (t *Talk) date(p *packet) {
	if p.at.IsZero() || t.Untimed {
		if t.Start.IsZero() {
			t.Untimed, t.End = true, time.Unix(0, 0)
		}
		t.Stats.Untimed++
		p.at = t.End
	}
	t.see(p.at)
}

// fileError returns the error for a file that can't be read to its end.
func fileError(err error) error {
	if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the file ends within a packet")
	}
	return err
}

// openPackets returns a function that reads the next packet. That returns io.EOF where another
// file begins, too.
func openPackets(r *bufio.Reader) (next func(*packet) error, err error) {
	magic, err := r.Peek(4)
	if err != nil {
		return nil, err
	}
	if binary.BigEndian.Uint32(magic) != ngMagic {
		pcap := &pcapReader{r: r}
		return pcap.next, pcap.readHeader()
	}
	ng, err := pcapgo.NewNgReader(&ngBlocks{r: r}, pcapgo.NgReaderOptions{WantMixedLinkType: true})
	return func(p *packet) (err error) {
		if strconv.IntSize == 32 { // there, gopacket panics at some numbers of 2^31 and more
			defer func() {
				if recover() != nil {
					err = errors.New("a damaged packet")
				}
			}()
		}
		data, info, err := ng.ZeroCopyReadPacketData()
		if err == nil {
			*p = packet{data, info.AncillaryData[0].(layers.LinkType), info.Timestamp, info.Length}
		}
		return err
	}, err
}

// pcapReader reads a pcap. gopacket's reader refuses the modified format, and packets that are
// longer than their stated original length, which tcpdump -i any writes on RHEL 7.
type pcapReader struct {
	r *bufio.Reader
	pcapFormat
	order binary.ByteOrder
	link  layers.LinkType
	large []byte // a packet that doesn't fit r's buffer
}

// maxPacket is the size of the largest packet. tcpdump writes at most 256 KiB.
const maxPacket = 16 << 20

func (r *pcapReader) readHeader() error {
	b, err := r.take(24)
	if err != nil {
		return err
	}
	for _, r.order = range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		r.pcapFormat = pcapFormats[r.order.Uint32(b)]
		if r.header > 0 {
			r.link = layers.LinkType(r.order.Uint32(b[20:]) & 0xffff)
			return nil
		}
	}
	return errors.New("neither a pcap nor a pcapng")
}

func (r *pcapReader) next(p *packet) error {
	b, err := r.r.Peek(beginSize)
	if BeginsFile(b) {
		return io.EOF
	}
	if len(b) == 0 {
		return err
	}
	if b, err = r.take(r.header); err != nil {
		return err
	}
	n := r.order.Uint32(b[8:])
	if n > maxPacket {
		return fmt.Errorf("the file is damaged: a packet claims %d bytes", n)
	}
	p.at = time.Unix(int64(r.order.Uint32(b)), int64(r.order.Uint32(b[4:]))*int64(r.unit))
	p.link, p.size = r.link, int(r.order.Uint32(b[12:]))
	p.data, err = r.take(int(n))
	return err
}

// take returns the next n bytes, without a copy if they fit the buffer.
func (r *pcapReader) take(n int) (b []byte, err error) {
	if n > r.r.Size() {
		r.large = slices.Grow(r.large[:0], n)[:n]
		b = r.large
		_, err = io.ReadFull(r.r, b)
	} else if b, err = r.r.Peek(n); err == nil {
		_, err = r.r.Discard(n)
	}
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return slices.Clip(b), err
}
