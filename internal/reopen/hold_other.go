//go:build !linux

package reopen

import "io"

// hold returns nil, since other systems have other rules for two sockets at one address.
func hold(network, address string) io.Closer { return nil }
