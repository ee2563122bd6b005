package answers

// Answers in a pooled buffer. These Handlers ignore dst, and their result is valid until their next call.

import (
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// A pooledServer is like a structServer, but releases its Encoder for each answer, as the README's server does.
type pooledServer struct {
	structServer
	enc fastcodec.Encoder
}

func (s *pooledServer) describeQuorum(_ []byte, r *Request) []byte {
	resp, err := s.quorum.Answer(&s.quorums[r.client], r.body, r.version)
	must(err)
	s.enc.Release()
	must(s.enc.Response(r.reply(fastcodec.DescribeQuorum), resp))
	return s.enc.Bytes()
}

func (s *pooledServer) heartbeat(_ []byte, r *Request) []byte {
	resp := s.answerHeartbeat(r)
	s.enc.Release()
	must(s.enc.Response(r.reply(fastcodec.Heartbeat), resp))
	return s.enc.Bytes()
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// withPool returns a Handler that gives handle a buffer from a sync.Pool for each answer.
func withPool(handle Handler) Handler {
	held := new([]byte)
	return func(_ []byte, r *Request) []byte {
		buffers.Put(held)
		held = buffers.Get().(*[]byte)
		*held = handle((*held)[:0], r)
		return *held
	}
}
