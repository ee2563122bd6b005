package consumeroffsets

import "encoding/binary"

// Parse finds the type of a record from its key, and checks the key and the value. The views
// then read them in place: leave them unchanged. A nil value is a tombstone, so
// Parse(key, nil) reads only the key.
//
// A type that this package lacks is no error: the record has TypeUnknown. A value's version that
// it lacks is an error that wraps fastcodec.ErrVersion. Kafka's coordinator, too, skips the
// first and refuses the second.
//
// An error is a *fastcodec.Error. Its Offset counts from the end of the type or version.
func (r *Record) Parse(key, value []byte) error {
	// Nearly all records are offset commits as current brokers write them. Indexing those here
	// halves their time. The words are those that the generated parsers would set, and
	// everything else, including each error, is left to these parsers.
	if len(key) < prefixSize+minKey || len(value) < prefixSize+minValue || Type(binary.BigEndian.Uint16(key)) != TypeOffsetCommit {
		return r.parse(key, value)
	}
	k, v := &r.keyOffsetCommit, &r.valueOffsetCommit

	body := key[prefixSize:]
	groupEnd := 2 + int(binary.BigEndian.Uint16(body))
	if len(body) > maxBody || groupEnd > len(body)-2 {
		return r.parse(key, value)
	}
	topicEnd := groupEnd + 2 + int(binary.BigEndian.Uint16(body[groupEnd:groupEnd+2]))
	if topicEnd+4 != len(body) {
		return r.parse(key, value)
	}
	k.c.Start(body, 0)
	k.c.End = len(body)
	k.s[0], k.s[1], k.s[2], k.s[3] = 2, uint32(groupEnd), uint32(groupEnd+2), uint32(topicEnd)

	body = value[prefixSize:]
	version := int16(binary.BigEndian.Uint16(value))
	switch version {
	case 3:
		length := int(int16(binary.BigEndian.Uint16(body[metadataAt:])))
		end := metadataAt + 2 + length
		if length < 0 || end+8 != len(body) {
			return r.parse(key, value)
		}
		v.s[0], v.s[1] = metadataAt+2, uint32(end)
	case 4:
		length := int(int8(body[metadataAt])) - 1
		end := metadataAt + 1 + length
		if length < 0 || end+8 >= len(body) {
			return r.parse(key, value)
		}
		v.s[0], v.s[1] = metadataAt+1, uint32(end)
		switch tags := body[end+8:]; {
		case len(tags) == len(topicIDTag)+16 && string(tags[:len(topicIDTag)]) == topicIDTag && len(v.c.Index) > tagBlock:
			v.s[2] = tagBlock
			v.c.Index[tagBlock] = uint32(len(body) - 16)
		case len(tags) == 1 && tags[0] == 0:
			v.s[2] = 0
		default:
			return r.parse(key, value)
		}
	default:
		return r.parse(key, value)
	}
	v.c.Start(body, version)
	v.c.End = len(body)
	r.number, r.tombstone = TypeOffsetCommit+1, false
	return nil
}

// The form of an offset commit, for the fast path of Parse.
const (
	minKey     = 2 + 2 + 4          // empty group and topic, and the partition
	maxBody    = 1<<15 - 1          // no string in a key of this size is too long
	metadataAt = 8 + 4              // after the offset and the leader epoch
	minValue   = metadataAt + 2 + 8 // in versions 3 and 4
	topicIDTag = "\x01\x00\x10"     // one tagged field: number 0, 16 bytes
	tagBlock   = 2                  // the first word of the index that a parser uses
)
