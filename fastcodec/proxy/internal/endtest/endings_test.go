// The rows in which a peer or an error ends the connection.

package endtest

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/relay"
)

var errProgram = errors.New("the program refuses")

// refuse makes the program's function fail at the nth request.
func (w *world) refuse(n int) {
	w.onRequest = func() error {
		n--
		if n == 0 {
			return errProgram
		}
		return nil
	}
}

var endings = []row{
	// The client leaves.
	{"producer leaves", all, func(w *world) { producerLeaves(w, time.Second) }},
	{"producer leaves, with BeneathTLS", forwarders, func(w *world) {
		w.beneath = relay.BeneathTLS
		producerLeaves(w, time.Second)
	}},
	{"producer leaves, with a hidden socket", forwarders, func(w *world) {
		w.beneath = hide
		producerLeaves(w, 11*time.Second)
	}},
	{"producer leaves during the broker's handshake", forwarders, func(w *world) {
		w.broker.late = true
		c := w.connect()
		c.send(orders(1, 0), orders(2, 0))
		c.Close()
		w.wantEnd(nil, 11*time.Second)
		w.wantStored(2)
	}},
	{"client leaves inside a request", all, func(w *world) {
		c := w.connect()
		c.ask(question(1))
		c.send(orders(2, 1)[:50])
		c.Close()
		if w.subject == link {
			w.wantEnd(io.ErrUnexpectedEOF, time.Second)
		} else {
			w.endsWithin(11 * time.Second) // the broker has got a part of the request, and may answer it
		}
		w.wantStored(0)
	}},

	// The client closes only its sending side.
	{"half-close at a slow broker", all, func(w *world) {
		w.broker.delays = delays{fastcodec.Heartbeat: time.Minute}
		halfClose(w, 0)
	}},
	{"half-close during the broker's handshake", all, func(w *world) {
		w.broker.late = true
		halfClose(w, 0)
	}},
	{"half-close at a paused broker", all, func(w *world) {
		w.broker.pause, w.broker.padding = 13*time.Second, 1<<20
		halfClose(w, 100)
	}},

	// The broker closes. That is all that a producer with acks 0 learns of an error. One that
	// never reads notices only a failed write, and loses all that it sends until then.
	{"broker closes at acks 0", all, func(w *world) {
		w.broker.closesAt = 1
		c := w.connect()
		c.send(orders(1, 0))
		wantNextWriteToFail(c)
		w.wantEnd(nil, 2*time.Second)
	}},
	{"broker closes without answering", all, func(w *world) {
		w.broker.closesAt = 2
		c := w.connect()
		c.send(question(1), question(2))
		c.expect(1)
		c.expectEOF(time.Second)
		w.wantEnd(errAny, 2*time.Second)
	}},
	{"broker closes while a client that reads still sends", forwarders, func(w *world) {
		w.broker.closesAt = 2
		c := w.connect()
		c.send(question(1), question(2))
		wantTimeToRead(c, question(3))
	}},
	{"broker closes after its last response, and the client sends again", forwarders, func(w *world) {
		w.broker.closesAfter = 1
		c := w.connect()
		c.send(question(1))
		wantTimeToRead(c, question(2))
	}},
	{"broker is unreachable", forwarders, func(w *world) {
		failDial(w, func() (net.Conn, error) { return nil, errProgram }, errProgram.Error())
	}},
	{"dial returns nothing", forwarders, func(w *world) {
		failDial(w, func() (net.Conn, error) { return nil, nil }, "neither a connection")
	}},
	{"broker's handshake fails", forwarders, func(w *world) {
		failDial(w, func() (net.Conn, error) {
			near, far := net.Pipe()
			far.Close()
			return tls.Client(near, &tls.Config{ServerName: "broker"}), nil
		}, io.ErrClosedPipe.Error())
	}},

	// The program refuses a request.
	{"first request with acks 0 is refused", withFunctions, func(w *world) {
		w.refuse(1)
		c := w.connect()
		c.send(orders(1, 0))
		wantNextWriteToFail(c)
		w.wantEnd(errProgram, 2*time.Second)
	}},
	{"acks 0 are refused at a slow broker", withFunctions, func(w *world) {
		w.broker.delays = delays{fastcodec.Produce: 5 * time.Second}
		refuseThirdOfAcks0(w)
	}},
	{"acks 0 are refused at a paused broker", withFunctions, func(w *world) {
		w.broker.pause = 12 * time.Second
		refuseThirdOfAcks0(w)
	}},
	{"request is refused while its client still sends", withFunctions, func(w *world) {
		w.refuse(2)
		c := w.connect()
		c.send(question(1), orders(2, 1))
		wantTimeToRead(c, orders(3, 1))
		w.wantEnd(errProgram, 2*time.Second)
	}},
	{"acks 0 of a client that also fetches are refused", withFunctions, func(w *world) {
		w.refuse(2)
		c := w.connect()
		c.send(fetching(1))
		synctest.Wait()
		wantTimeToRead(c, orders(2, 0))
	}},

	// The client doesn't read.
	{"client freezes", forwarders, func(w *world) { freeze(w) }},
	{"client freezes, and its broker closes", forwarders, func(w *world) {
		w.broker.idleMost = 10 * time.Minute
		freeze(w)
	}},
	{"idle and slow peers stay", all, func(w *world) {
		long, rounds := time.Hour, int32(2)
		if w.subject == server { // its own requests for brokers make each minute costly
			long, rounds = 11*time.Minute, 1
		}
		w.broker.padding, w.broker.delays = 1<<20, delays{fastcodec.Heartbeat: long}
		c := w.connect()
		for id := range rounds {
			c.send(question(id))
			for rest := int64(len(w.broker.response(question(id)[fastcodec.SizePrefix:]))); rest > 0; rest -= 512 << 10 {
				_, err := io.CopyN(io.Discard, c, min(rest, 512<<10))
				w.must(err)
				time.Sleep(9 * time.Minute)
			}
			time.Sleep(long)
		}
		c.Close()
		w.wantEnd(nil, time.Second)
	}},
}

func producerLeaves(w *world, limit time.Duration) {
	w.broker.delays = delays{fastcodec.Produce: 100 * time.Millisecond}
	c := w.connect()
	c.ask(question(9))
	c.send(orders(1, 0), orders(2, 0))
	c.Close()
	w.wantEnd(nil, limit)
	w.wantStored(2)
}

// halfClose sends a question and some requests with acks 0, and then reads the answer.
func halfClose(w *world, requests int) {
	if w.subject == direct && w.tls == tls.VersionTLS12 {
		return // the broker would drop the response; a forwarder does better, since its client may not use TLS 1.2
	}
	c := w.connect()
	c.send(question(1), bytes.Repeat(orders(2, 0), requests))
	c.closeWrite()
	c.expect(1)
	w.wantEnd(nil, 11*time.Second)
	w.wantStored(requests)
}

func wantNextWriteToFail(c *client) {
	c.world.Helper()
	if n := c.repeat(orders(9, 0), 1000); n > 0 {
		c.world.Errorf("%d requests are lost before a write fails", n)
	}
}

// wantTimeToRead sends for half a second before it reads the response 1. A close would reset
// the connection, which can destroy that response.
func wantTimeToRead(c *client, frame []byte) {
	c.world.Helper()
	if n := c.repeat(frame, 50); n < 50 {
		c.world.Errorf("a write fails after %d others", n)
	}
	c.expect(1)
	c.expectEOF(time.Second)
}

func failDial(w *world, dial func() (net.Conn, error), want string) {
	w.dial = dial
	c := w.connect()
	if c.openErr == nil {
		c.Write(question(1)) // a Link dials at once, so this can fail
	}
	c.expectReset(11 * time.Second)
	if err, ok := w.endsWithin(time.Second); ok && (err == nil || !strings.Contains(err.Error(), want)) {
		w.Errorf("the call returns %v, want %q", err, want)
	}
}

func refuseThirdOfAcks0(w *world) {
	w.refuse(3)
	c := w.connect()
	c.send(orders(1, 0), orders(2, 0), orders(3, 0))
	wantNextWriteToFail(c)
	c.rest(time.Second)
	w.wantStored(2)
}

func freeze(w *world) {
	w.broker.padding = 1 << 20
	w.connect().send(question(1))
	begun := time.Now()
	if err, ok := w.endsWithin(11 * time.Minute); ok && (err == nil || !strings.Contains(err.Error(), "has taken nothing")) {
		w.Error("the call returns", err)
	}
	if took := time.Since(begun); took < 10*time.Minute {
		w.Errorf("the client is closed after %v", took)
	}
}
