package brokertest

import (
	"net"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// Request is a request that a broker has received. It is valid until it is answered.
type Request struct {
	fastcodec.RequestHeader
	Body []byte
	Conn net.Conn
}

// Serve is a broker that answers nothing by itself. It calls answer for one request at a time, and sends
// the body that it returns, unless that is nil. Serve allocates nothing per request.
//
// Serve closes conn when it returns. The error is that of answer or of a malformed message, or nil if
// the connection has ended.
func Serve(conn net.Conn, answer func(Request) (fastcodec.Appender, error)) error {
	return serveFrames(conn, answerer{conn, answer}.respond)
}

type answerer struct {
	conn   net.Conn
	answer func(Request) (fastcodec.Appender, error)
}

func (a answerer) respond(dst, payload []byte) ([]byte, error) {
	h, body, err := fastcodec.ParseRequest(payload)
	if err != nil {
		return nil, err
	}
	response, err := a.answer(Request{h, body, a.conn})
	if err != nil || response == nil {
		return dst, err
	}
	return fastcodec.AppendResponse(dst, h.Reply(), response)
}

// serveFrames writes what respond appends for each frame of conn, until either fails. Then it closes conn.
func serveFrames(conn net.Conn, respond func(dst, payload []byte) ([]byte, error)) error {
	defer conn.Close()
	reader := fastcodec.NewReader(conn, fastcodec.Limits{})
	var out []byte
	for {
		frame, err := reader.Next()
		if err != nil {
			return nil
		}
		out, err = respond(out[:0], frame.Payload())
		frame.Release()
		if err != nil {
			return err
		}
		if len(out) > 0 {
			conn.Write(out) // after an error, the next read fails
		}
	}
}
