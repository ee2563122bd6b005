package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// diagnose adds the likely cause to an error of reading or writing. Brokers answer most
// mistakes by closing the connection, so the moment at which they do is the only evidence.
func (c *Conn) diagnose(err error) error {
	if e, ok := errors.AsType[*fastcodec.Error](err); ok {
		prefix := binary.BigEndian.AppendUint32(nil, uint32(e.Refused))
		switch {
		case e.Err == fastcodec.ErrTLS:
			return fmt.Errorf("the port expects TLS: %w", e.Err)
		case string(prefix) == "HTTP":
			return errors.New("the peer is an HTTP server, not a Kafka broker")
		case !c.answered && !bytes.ContainsFunc(prefix, func(r rune) bool { return r < ' ' || r > '~' }):
			return fmt.Errorf("the peer is not a Kafka broker: it answers with text that begins %q", prefix)
		}
		return fmt.Errorf("response of %d bytes exceeds the limit of %d: %w", uint32(e.Refused), c.limits.Frame, e.Err)
	}
	if !closedByPeer(err) {
		return err
	}
	hint := ""
	switch _, secure := c.conn.(*tls.Conn); {
	case err == io.ErrUnexpectedEOF:
		hint = " within the response"
	case !c.answered && secure:
		hint = " (it may expect a client certificate, or not be Kafka)"
	case !c.answered:
		hint = " (it may expect TLS, or not be Kafka)"
	case !c.admitted && c.mechanism == nil:
		hint = " (it may expect SASL, or find the request invalid)"
	}
	return fmt.Errorf("the peer closed the connection%s: %w", hint, err)
}

// closedByPeer reports whether err is the end of the stream, a reset or a broken pipe.
func closedByPeer(err error) bool {
	if e, ok := errors.AsType[*os.SyscallError](err); ok {
		return !e.Timeout()
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.ErrClosedPipe)
}

// handshakeError adds the likely cause to the error of a TLS handshake.
func handshakeError(err error) error {
	if e, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		err = fmt.Errorf("the port is plaintext, and its answer begins %q: %w", e.RecordHeader[:], err)
	} else if closedByPeer(err) {
		err = fmt.Errorf("the peer closed the connection (the port may be plaintext): %w", err)
	}
	return fmt.Errorf("TLS handshake: %w", silenceError(err))
}

// silenceError says what an exceeded deadline means. It returns other errors as they are.
func silenceError(err error) error {
	if err == context.DeadlineExceeded {
		return fmt.Errorf("no response before the timeout: %w", err)
	}
	return err
}

// closedError returns the error of a call on a closed connection. It doesn't wrap the
// reason, which may be the cancellation of another caller's context.
func closedError(reason error) error {
	if reason == net.ErrClosed {
		return reason
	}
	return fmt.Errorf("%w (closed after: %v)", net.ErrClosed, reason)
}
