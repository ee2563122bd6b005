package view

// A message of tiny elements takes a hundred times its size in a view and a struct, so a parse
// adds up what its elements cost, and fails if that is more than the body may cost.
// fastcodec.ErrIndexLimit says what an element is.
//
// The generated code adds to Core.Cost at each array, and compares it with the constant FreeCost
// once, at the end. Only a body that exceeds that gets the exact test.

import (
	"math"
	"strconv"
)

const (
	// LeastCost is the least that an element costs. Larger ones cost their bytes in the index and
	// in a struct. The minimum leaves room for the element's answer, which can be far larger.
	LeastCost = 128

	// FreeCost is what any body may cost. It admits the 1,000,000 partitions that Kafka allows in an array.
	FreeCost = 128 << 20

	// costPerByte is what a body may cost more for each of its bytes. It admits the responses
	// of a cluster with a million topics.
	costPerByte = 4

	// maxWords is the largest index under the default bound. It fits a 32-bit address space.
	maxWords = 1 << 28

	// limitPerElement is the most that one element needs of a limit, in words or in LeastCosts.
	limitPerElement = 40
)

// SetLimit replaces the default bound: the elements may cost n times LeastCost, and the index may
// have n words. 0 restores the default, and a negative n is the highest limit.
func (m *Core) SetLimit(n int) {
	if n < 0 {
		n = math.MaxInt32
	}
	m.limit = min(n, math.MaxInt32)
	m.startCost = 0
	m.Index = m.Index[:cap(m.Index)]
	if n == 0 {
		return
	}
	m.startCost = FreeCost - m.allowedCost()
	if len(m.Index) > max(n, KeepWords) {
		m.Index = nil
	}
	// A parse looks at the limit only when the index is full. The capacity stays for a later limit.
	m.Index = m.Index[:min(n, len(m.Index))]
}

// allowedCost returns what the elements of the body may cost.
func (m *Core) allowedCost() int64 {
	if m.limit > 0 {
		return LeastCost * int64(m.limit)
	}
	return FreeCost + costPerByte*int64(len(m.Body))
}

// allowedWords returns the largest size of the index.
func (m *Core) allowedWords() int {
	if m.limit > 0 {
		return m.limit
	}
	return int(min(m.allowedCost()/4, maxWords))
}

// exceeds reports whether the elements so far, and n more, are sure to cost too much.
func (m *Core) exceeds(n int) bool {
	return m.Cost-m.startCost+LeastCost*int64(n) > m.allowedCost()
}

// wantedLimit returns the text of an error that says what the bound is, and how to raise it.
func (m *Core) wantedLimit() string {
	enough := "; pass it " + strconv.Itoa(limitPerElement) + " times the number of elements, if you can spare their memory"
	if m.limit > 0 {
		return "fewer, or a SetIndexLimit above " + strconv.Itoa(m.limit) + enough
	}
	return "at most " + strconv.FormatInt(m.allowedCost()>>20, 10) + " MiB of them in memory, or a call of SetIndexLimit" + enough
}
