// The limits that docs/limits.md lists, as far as no other file tests them.

package proxy

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestRequestsAboveInFlightWaitForAResponse(t *testing.T) {
	beat := request(fastcodec.Heartbeat, 0, 9, "me")
	for want, o := range map[int]Options{
		8192: {Edits: hideAddresses},
		3:    {Handler: handle(AnyAPI, func(*Request) {}), Limits: Limits{InFlight: 3}},
	} {
		w := newWire(newProxy(t, o), nil)
		w.fromClient(bytes.Repeat(beat, want+2))
		equal(t, "before a response", w.toBroker, bytes.Repeat(beat, want))
		w.fromBroker(response(9, beaten...))
		equal(t, "after one", w.toBroker, bytes.Repeat(beat, want+1))
	}
}

func TestClientAboveMaxConnectionsIsRefusedUntilOneLeaves(t *testing.T) {
	s, _ := startServer(t, ServerOptions{Options: Options{Handler: acceptsAll()}, MaxConnections: 1})
	first, question := connect(t, s.Addr()), request(fastcodec.APIVersions, 0, 1, "me")
	ask(t, first, question)
	second := connect(t, s.Addr())
	second.Write(question)
	if _, err := second.Read(make([]byte, 1)); err == nil {
		t.Error("a second client is served")
	}
	ask(t, first, question)
	first.Close()
	eventually(t, "the first has left", func() bool { return s.Connections() == 0 })
	ask(t, connect(t, s.Addr()), question)
}

// addressOnly is a connection that can only be logged.
type addressOnly struct {
	net.Conn
	remote net.TCPAddr
}

func (c *addressOnly) RemoteAddr() net.Addr { return &c.remote }
func (c *addressOnly) LocalAddr() net.Addr  { return new(net.TCPAddr) }

func TestEachHostGetsOneLogLinePerSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got lines
		log := limitedLog{log: slog.New(slog.NewTextHandler(&got, nil))}
		for _, hosts := range []int{1, 2, 2 * sourcesMost} {
			before := got.count("failed")
			for port := range 5 * hosts {
				client := &addressOnly{remote: net.TCPAddr{IP: net.IP{192, 0, 2, byte(port % hosts)}, Port: port}}
				log.error(slog.LevelWarn, client, "failed", errors.New("why"))
			}
			if n := got.count("failed") - before; n != min(hosts, sourcesMost) {
				t.Errorf("%d lines for %d hosts", n, hosts)
			}
			time.Sleep(time.Second)
		}
		if got.count("left_out=4\n") != 1 {
			t.Error("the log doesn't say how many lines are missing")
		}
	})
}

func TestOnlySoManyTopicNamesAreKept(t *testing.T) {
	c := newTrial(t, newProxy(t, Options{Handler: handle(fastcodec.Produce, func(*Request) {}), Limits: Limits{Topics: 10}}))
	for i := range uint64(100) {
		id := fastcodec.UUID{Hi: 7, Lo: i}
		c.topics[id] = id.String()
		c.ask(fastcodec.Produce, 13, produceTo(t, id))
	}
	kept := 0
	for id := range c.topics {
		if _, ok := c.s.proxy.topics.Lookup(id); ok {
			kept++
		}
	}
	if kept == 0 || kept > 10 {
		t.Errorf("%d names are kept, want 1 to 10", kept)
	}
}
