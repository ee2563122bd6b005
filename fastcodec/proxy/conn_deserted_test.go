// Clients that leave a frozen broker while a Server is full.

package proxy

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// frozenDial connects to a broker that reads and answers nothing until thaw is closed. It then answers
// all but Produce, and reports each Produce request to stored.
func frozenDial(t *testing.T, thaw <-chan struct{}, stored chan<- struct{}) func(context.Context, string, string) (net.Conn, error) {
	return func(context.Context, string, string) (net.Conn, error) {
		near, far := brokertest.Pipe(4 << 10)
		go func() {
			select {
			case <-thaw:
			case <-t.Context().Done():
				return
			}
			brokertest.Serve(far, func(r brokertest.Request) (fastcodec.Appender, error) {
				if r.Key() == fastcodec.Produce {
					stored <- struct{}{}
					return nil, nil
				}
				return &fastcodec.Raw{0, 0}, nil
			})
		}()
		return near, nil
	}
}

func TestClientsThatHaveLeftAFrozenBrokerGiveWay(t *testing.T) {
	const most, front = 3, "10.0.0.1:9092"
	beat, login := beatOf(1), handshake(1, 1, "PLAIN")
	for name, x := range map[string]struct {
		sent             []byte
		leaves, givesWay bool
		wait             time.Duration // before a new client comes
		records          int
	}{
		"left":                        {sent: beat, leaves: true, givesWay: true, wait: 3 * leftGrace},
		"left just now":               {sent: beat, leaves: true, wait: leftGrace * 9 / 10},
		"still waits":                 {sent: beat, wait: time.Hour},
		"acks 0":                      {sent: join(beat, withAcks0(2)), leaves: true, wait: time.Hour, records: most},
		"left while a request waits":  {sent: join(login, beatOf(2)), leaves: true, givesWay: true, wait: 4 * leftGrace},
		"acks 0 in a waiting request": {sent: join(login, withAcks0(2)), leaves: true, wait: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var network brokertest.Network
				thaw, stored := make(chan struct{}), make(chan struct{}, most)
				s, err := NewServer(ServerOptions{Listen: front, ListenFunc: network.Listen, Ports: PortRange{19100, 19105}, MaxConnections: most,
					Logger:    slog.New(slog.DiscardHandler),
					Bootstrap: []string{"10.0.0.2:9092"}, DialFunc: frozenDial(t, thaw, stored)})
				if err == nil {
					err = s.Start()
				}
				if err != nil {
					t.Fatal(err)
				}
				defer s.Close()
				send := func(requests []byte) net.Conn {
					c, err := network.Dial(t.Context(), "tcp", front)
					if err != nil {
						t.Fatal(err)
					}
					c.Write(requests)
					synctest.Wait()
					return c
				}
				var old []net.Conn
				for range most {
					old = append(old, send(x.sent))
				}
				time.Sleep(time.Minute + leftGrace/2)
				for _, c := range old {
					if x.leaves {
						c.(halfCloser).CloseWrite()
					}
				}
				time.Sleep(x.wait)
				newcomer := send(beat)
				close(thaw)
				isAnswered := func(c net.Conn) bool {
					_, err := io.ReadFull(c, make([]byte, len(response(1, 0, 0))))
					return err == nil
				}
				answered := 0
				for _, c := range old {
					if isAnswered(c) {
						answered++
					}
				}
				want := most
				if x.givesWay {
					want--
				}
				synctest.Wait()
				if admitted := isAnswered(newcomer); admitted != x.givesWay || answered != want || len(stored) < x.records {
					t.Errorf("new client admitted: %t; %d of %d others answered; %d of %d records stored", admitted, answered, want, len(stored), x.records)
				}
			})
		})
	}
}

// Clients of a frozen broker time out together, and so connect again together.
func TestBurstOfClientsFindsThoseThatHaveLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const front, most = "10.0.0.1:9092", 20
		var network brokertest.Network
		thaw := make(chan struct{})
		s, err := NewServer(ServerOptions{Listen: front, ListenFunc: network.Listen, Ports: PortRange{19100, 19105}, MaxConnections: most,
			Logger: slog.New(slog.DiscardHandler), Bootstrap: []string{"10.0.0.2:9092"}, DialFunc: frozenDial(t, thaw, nil)})
		if err == nil {
			err = s.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		connect := func(n int) (conns []net.Conn) {
			for range n {
				c, err := network.Dial(t.Context(), "tcp", front)
				if err != nil {
					t.Fatal(err)
				}
				c.Write(beatOf(1))
				synctest.Wait()
				conns = append(conns, c)
			}
			return conns
		}
		for _, c := range connect(most/2 + 1) {
			c.Close()
		}
		time.Sleep(3 * leftGrace)
		again := connect(most/2 + 1)
		close(thaw)
		for i, c := range again {
			if _, err := io.ReadFull(c, make([]byte, len(response(1, 0, 0)))); err != nil {
				t.Errorf("client %d: %v", i, err)
			}
		}
	})
}

func TestHalfClosedClientOfASlowBrokerKeepsItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const front, requests = "10.0.0.1:9092", 20
		var network brokertest.Network
		slow := func(context.Context, string, string) (net.Conn, error) {
			near, far := brokertest.Pipe(4 << 10)
			go brokertest.Serve(far, func(brokertest.Request) (fastcodec.Appender, error) {
				time.Sleep(700 * time.Millisecond)
				return &fastcodec.Raw{0, 0}, nil
			})
			return near, nil
		}
		s, err := NewServer(ServerOptions{Listen: front, ListenFunc: network.Listen, Ports: PortRange{19100, 19105}, MaxConnections: 1,
			Logger: slog.New(slog.DiscardHandler), Bootstrap: []string{"10.0.0.2:9092"}, DialFunc: slow})
		if err == nil {
			err = s.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		defer time.Sleep(time.Minute) // the broker ends
		defer s.Close()
		c, err := network.Dial(t.Context(), "tcp", front)
		if err != nil {
			t.Fatal(err)
		}
		c.Write(bytes.Repeat(beatOf(1), requests))
		c.(halfCloser).CloseWrite()
		time.Sleep(5 * leftGrace)
		if _, err := network.Dial(t.Context(), "tcp", front); err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(c)
		if n := len(got) / len(response(1, 0, 0)); n != requests {
			t.Errorf("%d of %d responses, %v", n, requests, err)
		}
	})
}

// The proxy doesn't read from such a client, so it never gets to the end of its input.
func TestClientThatHasLeftDuringAWriteToAFrozenBrokerGivesWay(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells of a hangup without a read")
	}
	t.Parallel() // it mostly waits
	s, log := startServer(t, ServerOptions{MaxConnections: 1, Bootstrap: []string{"broker.test:1"}, DialFunc: frozenDial(t, nil, nil)})
	c := connect(t, s.Addr())
	c.Write(bytes.Repeat(request(fastcodec.Heartbeat, 0, 1, "me", make([]byte, 1000)...), 20))
	c.Close()
	eventually(t, "the request is read", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		for c := range s.conns {
			return c.begun.Load()
		}
		return false
	})
	eventually(t, "it gives way", func() bool {
		connect(t, s.Addr()).Close()
		return log.count("has left") > 0
	})
}
