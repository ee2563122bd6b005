//go:build !linux

package sockets

import "net"

// BeneathTLS returns c.
func BeneathTLS(c net.Conn) net.Conn { return c }

// Calls has no effect here.
type Calls struct{ Raw bool }

// DeferYields does nothing.
func (*Calls) DeferYields(bool) {}

// Alarm has no effect here.
type Alarm struct{}

// Set does nothing.
func (*Alarm) Set() {}

// DisableAlarms does nothing.
func DisableAlarms() {}
