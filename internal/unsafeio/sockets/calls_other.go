//go:build !linux

package sockets

// Calls has no effect here.
type Calls struct{ Raw bool }
