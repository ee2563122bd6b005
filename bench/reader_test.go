package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// BenchmarkReader reads frames from a socket on loopback. They arrive one at a time, as from a
// client that waits for each answer, or pipelined.
func BenchmarkReader(b *testing.B) {
	for _, c := range []struct {
		name        string
		count, size int
	}{
		{"one frame of 100 B", 1, 100}, {"one frame of 16 KB", 1, 16e3},
		{"64 frames of 1 KB", 64, 1e3}, {"4 frames of 16 KB", 4, 16e3},
	} {
		b.Run("input="+c.name, func(b *testing.B) {
			// A burst fits the buffers of the socket, so one goroutine can write it and then read it.
			from, to := socketPair(b)
			burst := randomFrames(c.count, c.size)
			sides := []side{{kafkawire, readFrames(to, c.count)}, {"bufio", readFull(bufio.NewReader(to), c.count)}}
			var reading time.Duration
			for i, s := range sides {
				sides[i].op = func() {
					_, err := from.Write(burst)
					must(err)
					start := time.Now()
					s.op()
					reading += time.Since(start)
				}
			}
			timeSides(b, input{bytes: len(burst), item: "frame", items: c.count, spent: &reading}, sides)
		})
	}
	b.Run("input=a stream of 1 MB frames", func(b *testing.B) {
		// Each side has a socket, since a buffer keeps the start of the next frame.
		frame := randomFrames(1, 1e6)
		stream := func() net.Conn {
			from, to := socketPair(b)
			go func() {
				for {
					if _, err := from.Write(frame); err != nil {
						return
					}
				}
			}()
			return to
		}
		sides := []side{{kafkawire, readFrames(stream(), 16)}, {"bufio", readFull(bufio.NewReader(stream()), 16)}}
		timeSides(b, input{bytes: 16 * len(frame), item: "frame", items: 16}, sides)
	})
}

// readFrames returns an operation that reads count frames with a Reader.
func readFrames(r io.Reader, count int) func() {
	frames := fastcodec.NewReader(r, fastcodec.Limits{})
	return func() {
		for range count {
			f, err := frames.Next()
			must(err)
			notePayload(f.Payload())
			f.Release()
		}
	}
}

// readFull returns an operation that reads count frames into one buffer.
func readFull(r io.Reader, count int) func() {
	buf := make([]byte, 1<<20)
	return func() {
		for range count {
			_, err := io.ReadFull(r, buf[:fastcodec.SizePrefix])
			must(err)
			payload := buf[:binary.BigEndian.Uint32(buf)]
			_, err = io.ReadFull(r, payload)
			must(err)
			notePayload(payload)
		}
	}
}

// notePayload adds the size and both ends of a payload to the result.
func notePayload(p []byte) { sink = 31*sink + uint64(len(p)) + uint64(p[0]) + uint64(p[len(p)-1]) }

// randomFrames returns frames whose sizes are within a tenth of size.
func randomFrames(count, size int) (stream []byte) {
	r := rand.New(rand.NewPCG(1, 2))
	for i := range count {
		stream = fastcodec.AppendBytes(stream, bytes.Repeat([]byte{byte(i + 1)}, size-r.IntN(size/10)))
	}
	return stream
}

// socketPair returns the two ends of a connection on loopback.
func socketPair(t testing.TB) (client, server net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer l.Close()
	client, err = net.Dial("tcp", l.Addr().String())
	must(err)
	t.Cleanup(func() { client.Close() })
	server, err = l.Accept()
	must(err)
	t.Cleanup(func() { server.Close() })
	return client, server
}
