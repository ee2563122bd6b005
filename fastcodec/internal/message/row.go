package message

import "github.com/kafkawire/kafkawire/fastcodec"

// row describes the elements of a flat array that have one kept string, and nothing else of
// variable size before their report. Most arrays of topics and groups are like that.
type row struct {
	before, after int  // bytes before the string, and from its end to the report
	compact       bool // the length is a uvarint

	// The fields after the report are those of rest or, if that is nil, of these.
	rest   *Program
	fixed  int
	tagged bool
}

// row returns the row of a flat scan, or nil if it has another form.
func (scan *Scan) row() *row {
	r := new(row)
	size := &r.before
	for _, step := range scan.steps {
		switch p := step.skip; {
		case step.kind == scanRest && p != nil && len(p.ops) == 1 && p.ops[0].Code == tagSection && p.fixed == 0:
			r.fixed, r.tagged = int(p.ops[0].fixed), true
		case step.kind == scanRest:
			r.fixed, r.rest = step.fixed, p
		case p == nil && step.kind == scanFixed:
			*size += step.fixed + int(step.op.Size)
		case p == nil && size == &r.before && step.op.Limit == fastcodec.MaxString:
			r.before, r.compact, size = r.before+step.fixed, step.op.Compact, &r.after
		default:
			return nil
		}
	}
	if size == &r.before {
		return nil
	}
	return r
}

// rows is like run for the elements of a flat array. It lets their reports call NextString.
func (s *Scanner) rows(b []byte, step *scanStep, off, n int, report func(int) bool) int {
	if step.row == nil {
		return s.run(b, step.inner, off, n, report)
	}
	for s.row, s.following = step.row, n; s.following > 0 && off >= 0; {
		s.following--
		off = s.run(b, step.inner, off, 1, report)
	}
	return off
}

// NextString lets a report take over that of the next array element, at a fraction of its cost.
// It returns the position of that element's kept string, which isn't empty; the other kept fields
// lie before and after it as they did. Values doesn't change. end is 0 if there is no such element,
// or if it is unusual and gets its own report.
func (s *Scanner) NextString(b []byte) (at, start, end int) {
	if s.following == 0 {
		return 0, 0, 0
	}
	r := s.row
	switch at = int(s.Reported) + r.fixed; {
	case r.tagged:
		if uint(at) >= uint(len(b)) || b[at] != 0 {
			return 0, 0, 0
		}
		at++
	case r.rest != nil:
		if at = s.reader.Read(b, r.rest, at, 1, nil); at < 0 {
			return 0, 0, 0
		}
	}
	if at += r.before; at >= len(b)-1 {
		return 0, 0, 0
	}
	if first := int(int8(b[at])); r.compact {
		start, end = at+1, at+first
	} else {
		start, end = at+2, at+2+(first<<8|int(b[at+1]))
	}
	if end <= start || end+r.after > len(b) {
		return 0, 0, 0
	}
	s.following--
	s.Reported = int32(end + r.after)
	return at, start, end
}
