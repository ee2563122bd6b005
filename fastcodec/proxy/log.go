// limitedLog: log lines that clients can cause.

package proxy

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// limitedLog writes at most one line per message, topic, client host and second, and at most
// sourcesMost lines per second.
type limitedLog struct {
	log *slog.Logger

	mu      sync.Mutex
	second  int64
	sources map[string]bool // that have a line in this second
	left    int             // lines that were left out since the last one
}

const sourcesMost = 100

// allow reports whether a line may be written now, and how many were left out before.
func (l *limitedLog) allow(source string) (ok bool, left int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now().Unix(); now != l.second || l.sources == nil {
		l.second, l.sources = now, make(map[string]bool)
	}
	if l.sources[source] || len(l.sources) >= sourcesMost {
		l.left++
		return false, 0
	}
	l.sources[source] = true
	left, l.left = l.left, 0
	return true, left
}

// error logs an error of a client, which may be nil.
func (l *limitedLog) error(level slog.Level, client net.Conn, text string, err error) {
	l.errorOfTopic(level, client, "", text, err)
}

// errorOfTopic is like error, but a line about one topic doesn't suppress those about others.
func (l *limitedLog) errorOfTopic(level slog.Level, client net.Conn, topic, text string, err error) {
	if !l.log.Enabled(context.Background(), level) {
		return
	}
	source := ""
	attrs := []slog.Attr{slog.Any("error", err)}
	if client != nil {
		source, _, _ = net.SplitHostPort(client.RemoteAddr().String())
		attrs = append(attrs, slog.String("client", client.RemoteAddr().String()), slog.String("listener", client.LocalAddr().String()))
	}
	ok, left := l.allow(source + " " + text + " " + topic)
	if !ok {
		return
	}
	var frame *FrameError
	if errors.As(err, &frame) && frame.Known {
		attrs = append(attrs, slog.String("api", frame.Key.String()), slog.Int("version", int(frame.Version)))
	}
	var field *fastcodec.Error
	if errors.As(err, &field) {
		if path := field.Path.String(); path != "" {
			attrs = append(attrs, slog.String("field", path))
		}
		if field.Offset >= 0 {
			attrs = append(attrs, slog.Int("offset", field.Offset))
		}
	}
	if left > 0 {
		attrs = append(attrs, slog.Int("left_out", left))
	}
	l.log.LogAttrs(context.Background(), level, text, attrs...)
}

// clientError is an error of a client's connection, which fails all the time.
type clientError struct{ err error }

func (e *clientError) Error() string { return "client: " + e.err.Error() }
func (e *clientError) Unwrap() error { return e.err }
