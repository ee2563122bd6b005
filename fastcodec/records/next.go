package records

import "encoding/binary"

// Next moves to the next record and reports whether there is one. It returns false after
// the last one, and at an invalid batch or record. Then Err returns an error; if r reads a
// whole field, the following Next continues with the next batch.
func (r *Reader) Next() bool {
	// This reads nearly all valid records without a call. It leaves the others to parse,
	// which also finds out what is wrong with invalid ones. With one exit for those, the
	// compiler lays out the usual path in a straight line.
	//
	// Varints are zigzag: an even one is twice its value, an odd one is negative.
	var (
		data, f = r.data, &r.record
		i, size = uint(r.pos), uint(len(data))
		end     uint   // of the record, according to its length
		v       uint64 // the last varint
	)
	if r.left <= 0 || i >= size {
		goto other
	}
	f.start = int(i)
	if i+8 <= size {
		v = binary.LittleEndian.Uint64(data[i : i+8 : size])
	}

	// The masks select continuation and sign bits. From the right: length, attributes,
	// timestamp delta, offset delta, key length. The cases are for a length of two bytes,
	// a key length of one, and deltas of the usual sizes.
	switch {
	case v&0x80_8081_8081_00_8081 == 0x00_0080_0080_00_0080:
		values := v>>1&0x003f_003f_00_003f | v>>2&0x1fc0_1fc0_00_1fc0
		end = i + 2 + uint(uint16(values))
		f.timestampDelta, f.offsetDelta = int64(uint16(values>>24)), int32(values>>40)
		v, i = v>>56, i+8
	case v&0x80_8081_81_00_8081 == 0x00_0080_00_00_0080:
		values := v>>1&0x003f_3f_00_003f | v>>2&0x1fc0_00_00_1fc0
		end = i + 2 + uint(uint16(values))
		f.timestampDelta, f.offsetDelta = int64(uint8(values>>24)), int32(values>>32)
		v, i = v>>48&0xff, i+7
	default:
		v, i = varintAt(data, i, restOfLength)
		end = i + uint(v>>1)
		if i++; i >= size || v&1 != 0 { // after the attributes
			goto other
		}
		if v, i = varintAt(data, i, restOfVarlong); i >= size {
			goto other
		}
		f.timestampDelta = unzigzag64(v)
		if v, i = varintAt(data, i, restOfLength); i >= size || v&1 != 0 {
			goto other
		}
		f.offsetDelta = int32(v >> 1)
		v, i = varintAt(data, i, restOfLength)
	}

	f.key.start = 0
	if v&1 == 0 {
		f.key.start = uint32(i)
		i += uint(v >> 1)
		f.key.end = uint32(i)
	}
	if i >= size {
		goto other
	}
	f.value.start = 0
	if v, i = varintAt(data, i, restOfLength); v&1 == 0 {
		f.value.start = uint32(i)
		i += uint(v >> 1)
		f.value.end = uint32(i)
	}
	if i >= size {
		goto other
	}

	f.headers.count = 0
	if v, i = uint64(data[i]), i+1; v != 0 {
		if v&0x81 != 0 {
			goto other
		}
		f.headers = headerSpan{uint32(i), uint32(v >> 1)}
		for count := v >> 1; count > 0; count-- {
			if i >= size || data[i]&0x81 != 0 {
				goto other
			}
			if i += 1 + uint(data[i])>>1; i >= size {
				goto other
			}
			if v, i = varintAt(data, i, restOfLength); v&1 == 0 {
				i += uint(v >> 1)
			}
		}
		if i > size {
			goto other
		}
	}
	if i == end {
		f.end, r.pos = int(end), int(end)
		r.left--
		return true
	}
other:
	return r.next()
}

// pastEnd is a position after the end of any batch. Adding a length doesn't overflow it.
const pastEnd = 3 << 30

// varintAt returns the varint at b[i] and the position after it. That is pastEnd if the varint
// is incomplete or too long for rest, which reads those of more than one byte.
func varintAt(b []byte, i uint, rest func(b []byte, i uint, first uint64) (uint64, uint)) (v uint64, next uint) {
	v, next = uint64(b[i]), i+1
	if v >= 0x80 {
		v, next = rest(b, next, v)
	}
	return
}

// restOfLength reads the rest of a varint of up to three bytes, enough for 1 MiB.
func restOfLength(b []byte, i uint, first uint64) (uint64, uint) {
	if i < uint(len(b)) {
		v := first + uint64(b[i])<<7 - 1<<7
		if b[i] < 0x80 {
			return v, i + 1
		}
		if i++; i < uint(len(b)) && b[i] < 0x80 {
			return v + uint64(b[i])<<14 - 1<<14, i + 1
		}
	}
	return 0, pastEnd
}

// restOfVarlong reads the rest of a varint of up to nine bytes, which can't overflow.
func restOfVarlong(b []byte, i uint, v uint64) (uint64, uint) {
	for unit := int64(1 << 7); unit > 0 && i < uint(len(b)); unit <<= 7 {
		v += (uint64(b[i]) - 1) * uint64(unit) // the 1 is the preceding continuation bit
		if b[i] < 0x80 {
			return v, i + 1
		}
		i++
	}
	return 0, pastEnd
}
