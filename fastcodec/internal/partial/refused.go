package partial

import (
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/refusal"
)

// OnlyLists reports whether a request for more than the names that it gives does nothing but
// list them. Such a request can be forwarded if its response is filtered. Any other one would
// reach names that nobody has checked.
func OnlyLists(key fastcodec.APIKey) bool {
	switch key {
	case fastcodec.Metadata, fastcodec.OffsetFetch, fastcodec.ListGroups, fastcodec.DescribeACLs,
		fastcodec.DescribeLogDirs, fastcodec.ListPartitionReassignments, fastcodec.ListTransactions,
		fastcodec.ListConfigResources, fastcodec.DescribeTopicPartitions, fastcodec.DescribeShareGroupOffsets:
		return true
	}
	return false
}

// Refused is a field of a request whose array element is refused.
type Refused struct {
	Offset int // in the body
	Code   fastcodec.ErrorCode
	Outer  bool // the code belongs to the element itself, as for a group, not to its partitions
}

// Part is the response to some refused elements of a request.
type Part struct {
	Body []byte
	// Alone says that no other elements were asked for, so that these replace those of the broker.
	Alone bool
	// Clients find results without names by their position. positions has those of the elements
	// in the outermost array, once the part is merged.
	positions []int
}

// Split is a request of which some elements are refused.
type Split struct {
	// Whole, if not 0, is the code for the whole request: its response has no place for a part.
	Whole fastcodec.ErrorCode
	// Parts are merged into the response to the rest, from the last to the first.
	Parts []Part

	request  *Message
	body     []byte
	elements []Element
}

// Refuse answers the innermost array elements around some fields of a request's body. It sorts
// fields.
func Refuse(key fastcodec.APIKey, version int16, body []byte, fields []Refused) (s Split, err error) {
	if s.request, err = For(key, false, version); err != nil {
		return s, err
	}
	slices.SortStableFunc(fields, func(a, b Refused) int { return a.Offset - b.Offset })
	offsets := make([]int, len(fields))
	for i, f := range fields {
		offsets[i] = f.Offset
	}
	elements, outside, err := s.request.Locate(body, offsets)
	if outside >= 0 {
		return Split{Whole: fields[outside].Code}, nil
	}
	s.body, s.elements = body, elements
	for err == nil && s.Whole == 0 && len(elements) > 0 {
		// One part has the elements that get the same answer as the first.
		var same, others []Element
		var part Part
		first := fields[elements[0].field]
		for _, e := range elements {
			if f := fields[e.field]; f.Code == first.Code && f.Outer == first.Outer {
				same, part.positions = append(same, e), append(part.positions, e.index)
			} else {
				e.index -= len(same)
				others = append(others, e)
			}
		}
		elements = others
		only, write := s.request.appendOnly(nil, body, same), refusal.AppendElements
		if first.Outer && key != fastcodec.AddPartitionsToTxn { // its transactions have no code
			write = refusal.Append
		}
		switch part.Body, err = write(nil, key, version, only, first.Code, ""); err {
		case nil:
			s.Parts = append(s.Parts, part)
		case refusal.ErrNoRefusal:
			if err = nil; needsResult(key) {
				s.Whole = first.Code
			}
		}
	}
	return s, err
}

// needsResult reports whether the client must be told of each refused element. Nothing answers
// those of Produce with acks 0, nor the topics that a fetch session is to forget. DescribeLogDirs
// leaves out topics that don't exist, and its old versions can't carry a code.
func needsResult(key fastcodec.APIKey) bool {
	return key != fastcodec.Produce && key != fastcodec.Fetch && key != fastcodec.ShareFetch && key != fastcodec.DescribeLogDirs
}

// AppendRest appends the body without the refused elements, like [Message.AppendWithout].
func (s Split) AppendRest(dst []byte) (_ []byte, empty bool) {
	return s.request.AppendWithout(dst, s.body, s.elements)
}

// PartitionsError is the error of a Produce request in which the records of some partitions were
// refused. With it, package rewrite gives package proxy the other partitions, already edited.
type PartitionsError struct {
	Err     error // of the first one
	Refused []Refused
	Rest    []byte // what the Rewriter would have returned for a frame without them
}

func (e *PartitionsError) Error() string { return e.Err.Error() }
func (e *PartitionsError) Unwrap() error { return e.Err }
