// The loops for plain names and ids, which make up nearly all long arrays. Each handles the
// following elements too, and changes one Name in place: building it anew takes as long as Check.

package layout

import "github.com/kafkawire/kafkawire/fastcodec/internal/message"

// yieldIDs yields the topic ids of elements that have the same layout and no name.
func (r *nameRule) yieldIDs(body []byte, s *message.Scanner, yield func(Name, error) bool) bool {
	n := Name{Entity: r.entity, Offset: int(s.Values[r.id].At)}
	stride, last := s.Stride, n.Offset+s.Repeats*s.Stride
	for s.Repeats = 0; ; n.Offset += stride {
		n.ID = uuid(body[n.Offset : n.Offset+16])
		if more := yield(n, nil); !more || n.Offset == last {
			return more
		}
	}
}

// yieldRepeats yields the names, with any ids, of elements that have the same layout.
func (r *nameRule) yieldRepeats(body []byte, s *message.Scanner, yield func(Name, error) bool) bool {
	text := s.Values[r.text]
	n := Name{Entity: r.entity, Offset: int(text.At)}
	// As separate variables, these distances would be reloaded after each call of yield.
	d := struct{ start, end, id, stride, last int }{
		int(text.Start - text.At), int(text.End - text.At), int(s.Values[r.id].At - text.At), s.Stride, n.Offset + s.Repeats*s.Stride,
	}
	for s.Repeats = 0; n.Offset <= d.last; n.Offset += d.stride {
		at := n.Offset
		n.Text = body[at+d.start : at+d.end : at+d.end]
		if r.id != 0 {
			if n.ID = uuid(body[at+d.id : at+d.id+16]); r.request && !n.ID.IsZero() {
				if !yieldApart(n, at+d.id, yield) {
					return false
				}
				continue
			}
		}
		if !yield(n, nil) {
			return false
		}
	}
	return true
}

// yieldTexts is like yieldRepeats for elements of different sizes.
func (r *nameRule) yieldTexts(body []byte, s *message.Scanner, yield func(Name, error) bool) bool {
	text := s.Values[r.text]
	n := Name{Entity: r.entity, Offset: int(text.At)}
	id := int(s.Values[r.id].At - text.At) // negative from the name's length, or else from its end
	if id > 0 {
		id -= int(text.End - text.At)
	}
	for start, end := int(text.Start), int(text.End); end > 0; n.Offset, start, end = s.NextString(body) {
		n.Text = body[start:end:end]
		if r.id != 0 {
			at := end + id
			if id < 0 {
				at = n.Offset + id
			}
			if n.ID = uuid(body[at : at+16]); r.request && !n.ID.IsZero() {
				if !yieldApart(n, at, yield) {
					return false
				}
				continue
			}
		}
		if !yield(n, nil) {
			return false
		}
	}
	return true
}

// yieldResources yields the names of resources, each of which follows its type.
func (r *nameRule) yieldResources(body []byte, s *message.Scanner, yield func(Name, error) bool) bool {
	text := s.Values[r.text]
	n := Name{Offset: int(text.At)}
	for start, end := int(text.Start), int(text.End); end > 0; {
		if t := int8(body[n.Offset-1]); t != n.Type || n.Entity == NoEntity {
			n.Type, n.Entity = t, r.typeOf(t).entity
		}
		n.Text = body[start:end:end]
		if !yield(n, nil) {
			return false
		}
		if d := s.Stride; s.Repeats > 0 {
			s.Repeats, n.Offset, start, end = s.Repeats-1, n.Offset+d, start+d, end+d
		} else {
			n.Offset, start, end = s.NextString(body)
		}
	}
	return true
}
