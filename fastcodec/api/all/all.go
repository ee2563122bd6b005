// Package all picks messages by their API key, for programs that read or write every
// one. It links all packages below fastcodec/api; a program that needs a few APIs
// imports their packages instead.
package all

import "github.com/kafkawire/kafkawire/fastcodec"

// Codec reads and writes one kind of message.
type Codec struct {
	View fastcodec.Message  // to parse
	Data fastcodec.Appender // to write, as its constructor returns it

	copy, borrow func()
}

// Borrow fills Data from View, which must have been parsed, by the view's BorrowTo. Data reuses its
// memory, and aliases the body: leave that unchanged until Data is written.
func (c *Codec) Borrow() { c.borrow() }

// Copy is like Borrow, but calls CopyTo. It always allocates, and you may keep any part of Data.
func (c *Codec) Copy() { c.copy() }
