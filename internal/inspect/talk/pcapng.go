package talk

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// ngBlocks passes the blocks of a pcapng to gopacket, and ends where a pcap begins. It turns
// version 1.2, which some tools wrote for the same format, into 1.0.
type ngBlocks struct {
	r     *bufio.Reader
	order binary.ByteOrder // of the current section
	left  int64            // bytes of the current block
}

func (b *ngBlocks) Read(p []byte) (int, error) {
	if b.left == 0 {
		if err := b.begin(); err != nil {
			return 0, err
		}
	}
	n, err := b.r.Read(p[:min(int64(len(p)), b.left)])
	if b.left -= int64(n); err == io.EOF && b.left > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// begin looks at the header of the next block.
func (b *ngBlocks) begin() error {
	head, err := b.r.Peek(beginSize + 4) // a section's version follows
	switch {
	case len(head) == 0:
		return err
	case len(head) < beginSize:
		return fileError(err)
	case beginsPcap(head):
		return io.EOF
	case sectionOrder(head) != nil:
		b.order = sectionOrder(head)
		if err != nil {
			return fileError(err)
		}
		if major, minor := b.order.Uint16(head[12:]), b.order.Uint16(head[14:]); major != 1 || minor != 0 && minor != 2 {
			return fmt.Errorf("pcapng version %d.%d, want 1.0 or 1.2", major, minor)
		}
		clear(head[14:]) // in the buffer of b.r
	}
	if b.order == nil || b.order.Uint32(head[4:]) < beginSize {
		return errors.New("the file is damaged: a block has an invalid header")
	}
	b.left = int64(b.order.Uint32(head[4:]))
	return nil
}

// sectionOrder returns the byte order of the section that b begins, or nil if it begins none.
func sectionOrder(b []byte) binary.ByteOrder {
	switch {
	case binary.BigEndian.Uint32(b) != ngMagic:
	case string(b[8:12]) == "\x1a\x2b\x3c\x4d":
		return binary.BigEndian
	case string(b[8:12]) == "\x4d\x3c\x2b\x1a":
		return binary.LittleEndian
	}
	return nil
}
