//go:build !unix

// Where a socket can't be asked whether it has bytes, it is read into a small buffer
// first.

package socket

import "errors"

const readsReady = false

var errDry = errors.New("nothing to read")

func (*Reader) readSocket(uintptr, []byte) (int, error) { return 0, errDry }
