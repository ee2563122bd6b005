package message

// Query says which fields a Scan keeps, and when it reports them. The zero value is ready to use.
type Query struct {
	slots   map[*Field]Slot
	reports map[*Field][]int
}

// Slot is an index in Values. Slot 0 is never set, and stands for a field that is absent.
type Slot uint8

// Values has the last occurrence of each field that a Scan keeps.
type Values [12]Value

// Value is the position of a field or an array element.
type Value struct {
	At         int32 // the first byte, which can be that of a length
	Start, End int32 // the content; End is 0 for null
}

// Bytes returns the content, or nil for null.
func (v Value) Bytes(b []byte) []byte {
	if v.End == 0 {
		return nil
	}
	return b[v.Start:v.End:v.End]
}

// Keep returns the slot that receives a field, or each element of an array of plain values. An
// array of structs is kept and reported only if it is null or empty. f can be nil.
func (q *Query) Keep(f *Field) Slot {
	if q.slots == nil {
		q.slots, q.reports = map[*Field]Slot{}, map[*Field][]int{}
	}
	if f != nil && q.slots[f] == 0 {
		q.slots[f] = Slot(len(q.slots) + 1) // tests scan all messages, so Values is large enough
	}
	return q.slots[f]
}

// Report asks for a report with a number each time that the last of some kept fields of s has
// been read. Fields that aren't in s are ignored.
func (q *Query) Report(number int, s *Struct, fields ...*Field) {
	var last *Field
	for f := range s.All() {
		for _, wanted := range fields {
			if f == wanted {
				last = f
			}
		}
	}
	q.reports[last] = append(q.reports[last], number)
}

// wants reports whether f, or a field within it, is kept.
func (q *Query) wants(f *Field) bool {
	if f.Struct != nil {
		for inner := range f.Struct.All() {
			if q.wants(inner) {
				return true
			}
		}
	}
	return q.slots[f] != 0
}

// Scan finds the fields of a Query in a struct, and steps over the others with Programs. It
// accepts what a Reader accepts, but it enters an array without comparing its count with the
// remaining bytes. So it also finds the fields in the first part of a body.
type Scan struct {
	steps []scanStep
}

type scanStep struct {
	kind    scanKind
	slot    Slot
	fixed   int      // bytes before the field, if skip is nil
	skip    *Program // the fields before the field
	op      Op
	inner   *Scan            // of an element or a struct
	tags    map[uint32]*Scan // of the wanted tagged fields
	reports []int
	flat    bool // an array whose elements have one report, and no kept fields in nested structs or arrays
	row     *row // of a flat array, or nil
}

type scanKind uint8

const (
	scanRest scanKind = iota // only skips
	scanFixed
	scanSpan
	scanArray
	scanStruct
	scanTags
)

// Compile returns the Scan of a struct.
func (q *Query) Compile(s *Struct) *Scan {
	scan, b := &Scan{}, Builder{}
	add := func(step scanStep) {
		if b.Len() > 0 {
			step.skip = b.Program()
		} else {
			step.fixed = int(b.fixed)
		}
		scan.steps, b = append(scan.steps, step), Builder{}
	}
	tags := map[uint32]*Scan{}
	for f := range s.All() {
		switch wanted := q.wants(f); {
		case wanted && f.Tagged:
			tags[uint32(f.Schema.Tag)] = &Scan{[]scanStep{q.step(f)}}
		case wanted:
			add(q.step(f))
		case !f.Tagged:
			b.Field(f)
		}
	}
	if len(tags) > 0 {
		var section Builder
		section.Tags(s.Tags, nil)
		add(scanStep{kind: scanTags, op: Op{Elements: section.Program()}, tags: tags})
	} else if s.Flexible {
		b.Tags(s.Tags, nil)
	}
	if b.Len() > 0 || b.fixed > 0 {
		add(scanStep{kind: scanRest})
	}
	return scan
}

func (q *Query) step(f *Field) scanStep {
	step := scanStep{kind: scanSpan, slot: q.slots[f], op: NewOp(f), reports: q.reports[f]}
	if f.Size > 0 {
		step.kind = scanFixed
	}
	switch {
	case f.Struct != nil && f.Schema.Array:
		step.kind, step.inner = scanArray, q.Compile(f.Struct)
	case f.Struct != nil:
		step.kind, step.inner = scanStruct, q.Compile(f.Struct)
		step.op.Compact = f.Tagged // only there the null marker is a uvarint
	case f.Schema.Array:
		element := step
		if f.Size == 0 {
			element.op = *step.op.Text()
		}
		step = scanStep{kind: scanArray, op: step.op, inner: &Scan{[]scanStep{element}}}
	}
	step.flat = step.kind == scanArray && step.op.Elements != nil && step.inner.flat()
	if step.flat {
		step.row = step.inner.row()
	}
	return step
}

func (scan *Scan) flat() bool {
	reports := 0
	for _, step := range scan.steps {
		reports += len(step.reports)
		if step.kind > scanSpan {
			return false
		}
	}
	return reports == 1
}

// Stopped is returned in place of an offset if a report has ended a scan.
const Stopped = -2

// Scanner runs a Scan. The zero value is ready for one body.
type Scanner struct {
	// Values has the kept fields. If the body ends within a string or bytes, it has their start.
	Values Values
	// Reported is the offset at which the last report was made.
	Reported int32

	// Repeats is the number of following array elements that have the layout of the reported one,
	// and Stride is their size. Each gets its report, unless this one handles them and sets Repeats to 0.
	Repeats, Stride int

	row       *row // of the current array
	following int  // its elements that NextString can reach
	reader    Reader
}

// Run calls report with the numbers of the Query until it returns false. It returns the offset
// after the last field, Stopped, or Malformed, also for a body that is cut short.
func (s *Scanner) Run(b []byte, scan *Scan, report func(number int) bool) int {
	if len(b) > MaxInput {
		return s.reader.reject()
	}
	end := s.run(b, scan, 0, 1, report)
	s.reader.Close()
	return end
}

// Short reports whether more bytes could complete the body for which Run returned Malformed.
func (s *Scanner) Short() bool { return !s.reader.invalid }

// run scans n instances, the first at off.
func (s *Scanner) run(b []byte, scan *Scan, off, n int, report func(int) bool) int {
	for ; n > 0; n-- {
		for i := range scan.steps {
			step := &scan.steps[i]
			off += step.fixed
			if step.skip != nil {
				off = s.reader.Read(b, step.skip, off, 1, nil)
			}
			if uint(off) > uint(len(b)) {
				return Malformed
			}
			at := int32(off)
			switch step.kind {
			case scanRest:
				continue
			case scanFixed:
				if off += int(step.op.Size); off > len(b) {
					return Malformed
				}
				s.Values[step.slot] = Value{at, at, int32(off)}
			case scanSpan:
				start, end := Span(b, off, &step.op)
				if end < 0 {
					if start, size := s.reader.length(b, off, &step.op); start >= 0 && size > 0 {
						s.Values[step.slot] = Value{at, int32(start), int32(len(b))}
					}
					return Malformed
				}
				off = end
				if start == 0 {
					end = 0
				}
				s.Values[step.slot] = Value{at, int32(start), int32(end)}
			case scanArray:
				next, count := s.reader.length(b, off, &step.op)
				if next < 0 {
					return Malformed
				}
				if count > 0 || step.slot == 0 {
					if count > 2 && step.flat {
						off = s.guessed(b, step, next, count, report)
					} else {
						off = s.run(b, step.inner, next, count, report)
					}
					if off < 0 {
						return off
					}
					continue
				}
				off = next
				if count < 0 {
					next = 0
				}
				s.Values[step.slot] = Value{at, int32(next), int32(next)}
			case scanStruct:
				off = s.structure(b, step, off, report)
			case scanTags:
				off = s.tagged(b, step, off, report)
			}
			if off < 0 {
				return off
			}
			for _, number := range step.reports {
				s.Reported = int32(off)
				if !report(number) {
					return Stopped
				}
				off = int(s.Reported) // NextString moves it
			}
		}
	}
	return off
}

// guessed is like run for the elements of a flat array. As a Reader does, it skips elements that
// have the layout of the one before: their fields are at the same distances.
func (s *Scanner) guessed(b []byte, step *scanStep, off, n int, report func(int) bool) int {
	p := step.op.Elements
	g := s.reader.guess(p)
	for misses := 0; n > 1 && misses < maxMisses; {
		start := off
		if off, n = s.run(b, step.inner, off, 1, report), n-1; off < 0 {
			return off
		}
		if (g.elements != p || g.same(b, start, 1) == 0) && !g.learn(b, p, start, off) {
			break
		}
		hits := g.same(b, off, n)
		if misses++; hits > 0 {
			misses = 0
		}
		off, n = off+hits*g.Size, n-hits
		for s.Repeats, s.Stride = hits, g.Size; s.Repeats > 0; {
			if s.Repeats--; !report(s.advance(step.inner)) {
				return Stopped
			}
		}
		s.Reported = int32(off)
	}
	return s.rows(b, step, off, n, report)
}

// advance moves the kept fields of a flat scan to the next element, and returns its report.
func (s *Scanner) advance(scan *Scan) (number int) {
	stride := int32(s.Stride)
	for i := range scan.steps {
		step := &scan.steps[i]
		if v := &s.Values[step.slot]; v.End != 0 {
			*v = Value{v.At + stride, v.Start + stride, v.End + stride}
		} else if step.slot != 0 {
			v.At += stride
		}
		if step.reports != nil {
			number = step.reports[0]
		}
	}
	return number
}

// structure scans a struct that isn't an array element.
func (s *Scanner) structure(b []byte, step *scanStep, off int, report func(int) bool) int {
	switch {
	case !step.op.Nullable:
	case step.op.Compact:
		marker, next := Uvarint(b, off)
		if next < 0 {
			return s.reader.failUvarint(b, off)
		}
		off = next
		if marker == 0 {
			return off
		}
	case off == len(b):
		return Malformed
	default:
		if off++; b[off-1] >= 0x80 {
			return off
		}
	}
	return s.run(b, step.inner, off, 1, report)
}

// tagged checks a tagged field section, then scans its wanted fields.
func (s *Scanner) tagged(b []byte, step *scanStep, off int, report func(int) bool) int {
	if s.reader.Read(b, step.op.Elements, off, 1, nil) < 0 {
		return Malformed
	}
	n, off := Uvarint(b, off)
	for ; n > 0; n-- {
		number, sizeAt := Uvarint(b, off)
		size, at := Uvarint(b, sizeAt)
		if scan := step.tags[number]; scan != nil {
			if end := s.run(b, scan, at, 1, report); end < 0 {
				return end
			}
		}
		off = at + int(size)
	}
	return off
}
