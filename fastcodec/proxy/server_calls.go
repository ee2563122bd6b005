// Calls of the functions in ServerOptions, which may panic or never return.

package proxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
)

// withoutPanic returns the error of f, or its panic as an error.
func withoutPanic(f func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	return f()
}

// contained calls open in its own goroutine, and waits for it until ctx ends. What it opens
// after that is closed. The goroutine also keeps the large stack of a dial from staying with
// an idle connection.
func contained[T io.Closer](ctx context.Context, what string, open func() (T, error)) (T, error) {
	var opened, none T
	done := make(chan error)
	go func() {
		err := withoutPanic(func() (err error) {
			if opened, err = open(); err == nil && io.Closer(opened) == nil {
				err = errors.New(what + ": neither a result nor an error")
			}
			return err
		})
		select {
		case done <- err:
		case <-ctx.Done():
			if err == nil {
				opened.Close()
			}
		}
	}()
	select {
	case err := <-done:
		return opened, err
	case <-ctx.Done():
		return none, fmt.Errorf("%s: %w", what, ctx.Err())
	}
}
