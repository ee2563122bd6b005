// The server of server.go, with fewer system calls, pools by size, and TLS.

package basics

import (
	"crypto/tls"
	"errors"
	"io"
	"math/bits"
	"net"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// TunedServer answers the requests that arrive together with one write, since system calls take
// most of a server's time. It has no timeouts: set deadlines on the connection.
type TunedServer struct{ Cluster *Cluster }

// Serve returns io.EOF when the client has left. Close conn after any error.
func (s *TunedServer) Serve(conn io.ReadWriter) error {
	return s.serve(conn, new(fastcodec.Encoder), false)
}

// serve collects responses while the next request has arrived already, until it has 16 KiB. Fetch,
// JoinGroup and SyncGroup may have to wait. Pass conn to their handlers, and call send before
// waiting, or the earlier responses wait too.
func (s *TunedServer) serve(conn io.ReadWriter, out *fastcodec.Encoder, readSends bool) error {
	frames := fastcodec.NewReader(conn, fastcodec.Limits{})
	for {
		frame, err := frames.Next()
		if err == nil {
			err = s.handle(out, frame.Payload())
			frame.Release() // the response has been encoded, so nothing needs the request any more
		}
		if err == nil && (readSends || frames.Ready()) && len(out.Bytes()) < 16<<10 {
			continue // one write will answer the requests that arrived together
		}
		sendErr := send(conn, out) // also after an error, for the earlier requests
		if sendErr != nil {
			return errors.Join(err, sendErr)
		}
		if err != nil {
			return err
		}
	}
}

// send writes the responses in out, if there are any, and returns its buffer to the pool.
func send(conn io.Writer, out *fastcodec.Encoder) error {
	defer out.Release()
	if len(out.Bytes()) == 0 {
		return nil
	}
	_, err := conn.Write(out.Bytes())
	return err
}

// ServeTLS is like Serve, but adds TLS and closes conn.
//
// Ready gains nothing above TLS: a read returns one TLS record, which usually has one request. So
// ServeTLS sends its responses whenever TLS reads from the socket.
func (s *TunedServer) ServeTLS(conn net.Conn, config *tls.Config) error {
	var out fastcodec.Encoder
	below := &socket{Conn: conn}
	secure := tls.Server(below, config)
	defer secure.Close()
	below.beforeRead = func() error { return send(secure, &out) }
	return s.serve(secure, &out, true)
}

type socket struct {
	net.Conn
	beforeRead func() error
}

func (s *socket) Read(p []byte) (int, error) {
	if err := s.beforeRead(); err != nil {
		return 0, err
	}
	return s.Conn.Read(p)
}

// Each size of request has its own pool, or small requests would keep the memory of a large one in use.
var poolsBySize [32]sync.Pool

func (s *TunedServer) handle(out *fastcodec.Encoder, payload []byte) error {
	pool := &poolsBySize[bits.Len(uint(len(payload)))]
	m, ok := pool.Get().(*messages)
	if !ok {
		m = new(messages)
	}
	defer pool.Put(m)
	return m.answer(out, s.Cluster, payload)
}
