package main

import (
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// connectWithin returns a client of a handler that counts whole requests.
func connectWithin(t *testing.T, l limits, handled *atomic.Int32) net.Conn {
	client, conn := net.Pipe()
	t.Cleanup(func() { client.Close() })
	go l.serve(conn, func(conn net.Conn) {
		for requests := fastcodec.NewReader(conn, fastcodec.Limits{}); ; {
			frame, err := requests.Next()
			if err != nil {
				return
			}
			frame.Release()
			handled.Add(1)
		}
	})
	synctest.Wait()
	return client
}

func zeroFrame(size int) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(size)), make([]byte, size)...)
}

func TestLargeRequestsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var handled atomic.Int32
		expect := func(when string, want int32) {
			if synctest.Wait(); handled.Load() != want {
				t.Fatalf("%s: %d requests were handled, want %d", when, handled.Load(), want)
			}
		}
		l, large := newLimits(), zeroFrame(smallRequest+1)
		idle := connectWithin(t, l, &handled)
		go idle.Write(large)
		expect("alone", 1)
		for range maxTurns {
			connectWithin(t, l, &handled).Write(large[:100])
		}
		go connectWithin(t, l, &handled).Write(large)
		go connectWithin(t, l, &handled).Write(zeroFrame(smallRequest))
		expect("while stalled clients have all turns", 2)
		time.Sleep(turnTime)
		expect("after their time", 3)
		go idle.Write(append(large, large...))
		expect("from a client that was idle for as long", 5)
	})
}

func TestClientsAboveTheLimitAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var handled atomic.Int32
		l := newLimits()
		var last net.Conn
		for range maxClients {
			last = connectWithin(t, l, &handled)
		}
		if _, err := connectWithin(t, l, &handled).Write(zeroFrame(1)); err != io.ErrClosedPipe {
			t.Errorf("one client too many: got %v, want a closed connection", err)
		}
		last.Close()
		synctest.Wait()
		if _, err := connectWithin(t, l, &handled).Write(zeroFrame(1)); err != nil {
			t.Errorf("after another has left: %v", err)
		}
	})
}
