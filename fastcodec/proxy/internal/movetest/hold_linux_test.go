package movetest

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// ipLocalPortRange is the option IP_LOCAL_PORT_RANGE of Linux 6.3. It narrows the ports that one socket can get.
const ipLocalPortRange = 51

// dialWithoutTrace returns a connection that ends with a reset. One in TIME_WAIT would hold its ports.
func dialWithoutTrace(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		conn.(*net.TCPConn).SetLinger(0)
	}
	return conn, err
}

// isHandedOut reports whether the system gives a port to an outgoing connection that can have no other.
func isHandedOut(t *testing.T, port int) bool {
	var refusal error
	d := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) {
			refusal = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, ipLocalPortRange, port<<16|port)
		})
	}}
	conn, err := d.Dial("tcp", brokertest.Listen(t, func(net.Conn) {}))
	if err == nil {
		conn.(*net.TCPConn).SetLinger(0)
		conn.Close()
	}
	if refusal != nil {
		t.Skip("IP_LOCAL_PORT_RANGE: ", refusal)
	}
	return err == nil
}

// socketsAt returns how many sockets of this process have a port of IPv4, and no peer.
func socketsAt(t *testing.T, port int) (n int) {
	files, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		fd, _ := strconv.Atoi(file.Name())
		local, _ := syscall.Getsockname(fd)
		peer, _ := syscall.Getpeername(fd)
		if at, ok := local.(*syscall.SockaddrInet4); ok && at.Port == port && peer == nil {
			n++
		}
	}
	return n
}

// The Server has real sockets, and broker 2 has a port from the range of outgoing connections.
func TestClosedPortIsHeld(t *testing.T) {
	for name, secure := range map[string]*tls.Config{"plain": nil, "TLS": brokertest.TLS(t)} {
		t.Run(name, func(t *testing.T) {
			var running atomic.Int32 // the brokers from 1 to this one
			running.Store(2)
			b := brokertest.Broker{Answer: func(brokertest.Request) fastcodec.Appender {
				resp := metadata.NewResponseData()
				for i := range running.Load() {
					resp.Brokers = append(resp.Brokers, metadata.ResponseBrokerData{NodeID: i + 1, Host: []byte("broker"), Port: i + 1})
				}
				return &resp
			}}
			free := brokertest.Listener(t, nil)
			free.Close()
			second := free.Addr().(*net.TCPAddr)
			server, err := proxy.NewServer(proxy.ServerOptions{
				Listen: "127.0.0.1:0", Bootstrap: []string{"broker:1"}, Map: map[int32]string{2: second.String()},
				TLS: secure, Logger: slog.New(slog.DiscardHandler),
				DialFunc: func(ctx context.Context, network, address string) (net.Conn, error) {
					if address == "broker:2" && running.Load() < 2 {
						return nil, syscall.ECONNREFUSED
					}
					return b.Pipe(ctx, network, address)
				},
			})
			if err == nil {
				err = server.Start()
			}
			if err != nil {
				t.Fatal(err)
			}
			defer server.Close()
			ask := func(at net.Addr) error {
				c, err := client.Dial(t.Context(), at.String(), client.Options{TLS: secure, DialFunc: dialWithoutTrace})
				if err != nil {
					return err
				}
				defer c.Close()
				return c.Do(t.Context(), new(metadata.NewRequestData()), nil)
			}

			for outage := range 2 {
				running.Store(2)
				if err := errors.Join(ask(server.Addr()), ask(second)); err != nil {
					t.Fatalf("before outage %d: %v", outage, err)
				}
				for end := time.Now().Add(5 * time.Second); socketsAt(t, second.Port) != 2; time.Sleep(10 * time.Millisecond) { // a client that was reset has no peer either
					if time.Now().After(end) {
						t.Fatalf("before outage %d: %d sockets have the port, want its listener and one hold", outage, socketsAt(t, second.Port))
					}
				}
				running.Store(1)
				for end := time.Now().Add(20 * time.Second); !errors.Is(ask(second), syscall.ECONNREFUSED); time.Sleep(10 * time.Millisecond) {
					if time.Now().After(end) {
						t.Fatalf("outage %d: the port accepts connections", outage)
					}
					ask(server.Addr())
				}
				if isHandedOut(t, second.Port) {
					t.Fatalf("outage %d: an outgoing connection gets the port", outage)
				}
			}
			server.Close()
			if !isHandedOut(t, second.Port) {
				t.Error("the port is held after the Server has ended")
			}
		})
	}
}
