// Package all picks messages by their API key, for programs that read or write every
// one. It links all packages below fastcodec/api; a program that needs a few APIs
// imports their packages instead.
package all

import "github.com/kafkawire/kafkawire/fastcodec"

// Codec reads and writes one kind of message.
type Codec struct {
	View fastcodec.Message  // to parse
	Data fastcodec.Appender // to write, as its constructor returns it
	copy func()
}

// Copy copies View, which must have been parsed, to Data.
func (c *Codec) Copy() { c.copy() }
