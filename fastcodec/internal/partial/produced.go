package partial

// NamesNoBroker reports whether a Produce response of version 10 or later is in the usual
// form: no errors, and no tagged fields, which would hold the addresses of new leaders.
// b follows the correlation id.
func NamesNoBroker(b []byte, version int16) bool {
	const partition = 4 + 2 + 3*8 // index, error code, offsets and time
	if len(b) < 2 || b[0] != 0 || b[1] == 0 || b[1] > 0x7f {
		return false
	}
	topics, b := int(b[1])-1, b[2:]
	for ; topics > 0; topics-- {
		id := 16
		if version < 13 && len(b) > 0 {
			id = int(b[0]) // the name's length + 1
		}
		if id == 0 || id > 0x7f || len(b) <= id || b[id] == 0 || b[id] > 0x7f {
			return false
		}
		partitions := int(b[id]) - 1
		for b = b[id+1:]; partitions > 0; partitions-- {
			if len(b) < partition+3 || b[4]|b[5] != 0 || b[partition] != 1 || b[partition+1] != 0 || b[partition+2] != 0 {
				return false
			}
			b = b[partition+3:]
		}
		if len(b) == 0 || b[0] != 0 {
			return false
		}
		b = b[1:]
	}
	return len(b) == 5 && b[4] == 0 // throttle time, no tagged fields
}
