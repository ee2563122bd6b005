package main

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"iter"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/examples/embedding"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/relay"
)

const forwardedFrames, forwardThrottle = 24, 250

// A forwarder passes frames on until it gets an error.
type forwarder func(to io.Writer, from io.Reader) error

var forwardJobs = []struct {
	name         string
	stream       func() []byte
	ours, theirs forwarder
}{
	{"1 MB unchanged", produceStream, raiseAcks, forwardByKmsg},
	{"1 MB edited in place", fetchStream, throttleInPlace, throttleByKmsg},
}

// BenchmarkForward reads frames from memory, passes them through a Link, and discards them.
// The other side reads into one buffer. It parses with reused kmsg, and encodes only what it changes.
func BenchmarkForward(b *testing.B) {
	for _, job := range forwardJobs {
		b.Run("input="+job.name, func(b *testing.B) {
			stream := job.stream()
			ours, theirs := passOf(b, job.ours, frameSum{}, stream), passOf(b, job.theirs, frameSum{}, stream)
			in := input{bytes: len(stream), item: "frame", items: forwardedFrames, cpu: true}
			timeSides(b, in, []side{{kafkawire, ours}, {"reused kmsg", theirs}})
		})
	}
}

func TestForwardJobsWriteTheBytesOfKmsg(t *testing.T) {
	for _, job := range forwardJobs {
		stream, ours, theirs := job.stream(), crc32.NewIEEE(), crc32.NewIEEE()
		passOf(t, job.ours, ours, stream)()
		passOf(t, job.theirs, theirs, stream)()
		if ours.Sum32() != theirs.Sum32() {
			t.Errorf("%s: the frames differ", job.name)
		}
	}
}

// passOf returns an operation that forwards the stream once. The forwarder waits in its next Read
// between operations, so it keeps its buffers as on a connection.
func passOf(t testing.TB, forward forwarder, to io.Writer, stream []byte) func() {
	next, stop := iter.Pull(func(yield func(struct{}) bool) {
		if err := forward(to, &replay{stream: stream, yield: yield}); err != io.EOF {
			panic(err)
		}
	})
	t.Cleanup(stop)
	return func() { next() }
}

// replay repeats a stream, and yields at the end of each pass.
type replay struct {
	stream []byte
	at     int
	yield  func(struct{}) bool
}

func (r *replay) Read(p []byte) (int, error) {
	if r.at == len(r.stream) {
		if !r.yield(struct{}{}) {
			return 0, io.EOF
		}
		r.at = 0
	}
	n := copy(p, r.stream[r.at:])
	r.at += n
	return n, nil
}

// frameSum adds the size and the start of each frame to the result. The start includes a throttle time.
type frameSum struct{}

func (frameSum) Write(frame []byte) (int, error) {
	sink = 31*sink + uint64(len(frame)) + binary.BigEndian.Uint64(frame[8:])
	return len(frame), nil
}

// largeStream returns frames of about 1 MB, each with the records of one exchange.
func largeStream(frameOf func(*exchange) []byte) (stream []byte) {
	for _, x := range newExchanges(forwardedFrames, 64<<10) {
		stream = append(stream, frameOf(&x)...)
	}
	return stream
}

// produceStream returns Produce requests with acks -1.
func produceStream() []byte {
	return largeStream(func(x *exchange) []byte {
		k := kmsg.ProduceRequest{Version: exchangeVersion}
		must(k.ReadFrom(x.produce))
		k.Acks = -1
		return proxyFormatter.AppendRequest(nil, &k, 0)
	})
}

// fetchStream returns Fetch responses without a throttle time.
func fetchStream() []byte {
	return largeStream(func(x *exchange) []byte {
		merged := kmsg.FetchResponse{Version: exchangeVersion}
		for _, body := range x.fetched {
			k := kmsg.FetchResponse{Version: exchangeVersion}
			must(k.ReadFrom(body))
			merged.Topics = append(merged.Topics, k.Topics...)
		}
		return appendKmsgResponse(nil, 0, &merged)
	})
}

// raiseAcks passes each request through a Link, and then a response to it.
func raiseAcks(to io.Writer, from io.Reader) error {
	link := relay.Link[struct{}]{Names: new(fastcodec.TopicNames)}
	link.OnRequest = func(r *viewedRequest) error {
		if req, ok := r.View[produce.Request](); ok && req.Acks() == 1 {
			return editProduce(r)
		}
		return nil
	}
	response := fastcodec.AppendVersionReply(nil, 0, 0, 0) // the Link reads only its correlation id
	return forwardFrames(to, from, func(frame []byte) ([]byte, error) {
		defer link.FromBroker(response)
		return link.FromClient(frame)
	})
}

// throttleInPlace passes each response through a Link, after an empty request.
func throttleInPlace(to io.Writer, from io.Reader) error {
	var link relay.Link[struct{}]
	link.OnResponse = func(r *relay.Response[struct{}]) error { return embedding.ThrottleFetch(r, forwardThrottle) }
	request := proxyFormatter.AppendRequest(nil, &kmsg.FetchRequest{Version: exchangeVersion}, 0)
	return forwardFrames(to, from, func(frame []byte) ([]byte, error) {
		_, err := link.FromClient(request)
		must(err)
		return link.FromBroker(frame)
	})
}

// forwardFrames is like forwardEach with a Reader.
func forwardFrames(to io.Writer, from io.Reader, edit func(frame []byte) ([]byte, error)) error {
	frames := fastcodec.NewReader(from, fastcodec.Limits{})
	for {
		frame, err := frames.Next()
		if err != nil {
			return err
		}
		out, err := edit(frame.Bytes())
		must(err)
		_, err = to.Write(out)
		must(err)
		frame.Release()
	}
}

// forwardEach reads each frame into the same buffer, and writes what edit returns for it.
func forwardEach(to io.Writer, from io.Reader, edit func(frame []byte) []byte) error {
	buf := make([]byte, 4<<20)
	for {
		if _, err := io.ReadFull(from, buf[:fastcodec.SizePrefix]); err != nil {
			return err
		}
		frame := buf[:fastcodec.SizePrefix+binary.BigEndian.Uint32(buf)]
		_, err := io.ReadFull(from, frame[fastcodec.SizePrefix:])
		must(err)
		_, err = to.Write(edit(frame))
		must(err)
	}
}

func forwardByKmsg(to io.Writer, from io.Reader) error {
	k := kmsg.ProduceRequest{Version: exchangeVersion}
	return forwardEach(to, from, func(frame []byte) []byte {
		const clientIDAt = 14
		bodyAt := clientIDAt + int(binary.BigEndian.Uint16(frame[clientIDAt-2:])) + 1 // no tagged fields
		must(k.UnsafeReadFrom(frame[bodyAt:]))
		if k.Acks == 1 {
			panic("the request would have to be changed")
		}
		return frame
	})
}

func throttleByKmsg(to io.Writer, from io.Reader) error {
	k := kmsg.FetchResponse{Version: exchangeVersion}
	var out []byte
	return forwardEach(to, from, func(frame []byte) []byte {
		const bodyAt = 9
		must(k.UnsafeReadFrom(frame[bodyAt:]))
		k.ThrottleMillis = max(k.ThrottleMillis, forwardThrottle)
		out = appendKmsgResponse(out[:0], int32(binary.BigEndian.Uint32(frame[fastcodec.SizePrefix:])), &k)
		return out
	})
}
