// Command serveconn is a proxy that passes single connections to ServeConn, for brokers without TLS or a login.
// It gives names the prefix "shop.", and denies the topic "ledger", dead letters and all rights on the cluster.
// At SIGTERM or Ctrl-C, it stops gracefully.
//
// Most programs are shorter and safer with a proxy.Server, which also takes their own listeners
// and dialing. The file docs/embedding.md compares the two.
//
// # Adding TLS and logins
//
//   - For client certificates, set ClientCAs and tls.RequireAndVerifyClientCert. A wrapper around
//     the *tls.Conn must keep its method ConnectionState, or the principal is empty.
//   - Make the *tls.Conn with tls.Server(proxy.BeneathTLS(conn), config), so that the requests
//     that arrive together share a write.
//   - findBrokers dials a local address, but gets your public certificate. Set ServerName to a name
//     in it, or that request never succeeds.
//   - If the brokers require a login, set Options.SASL. findBrokers then needs a Kafka account of its
//     own. Stop if that login is refused: the loop in run would repeat an outdated password every second.
//
// # What only a Server does
//
//   - It needs no Kafka account, since it learns the brokers from clients that have logged in.
//   - It remembers a bootstrap address that is silent. This program waits for that address at each new client.
//   - It looks up a broker that has moved, and disconnects clients that are at the wrong broker. This
//     program waits until a client's response has the new address. It then disconnects all clients of
//     that broker, even if the old address still works.
//   - It detects a broker's address that leads back to the proxy.
//   - It limits the number of clients.
package main

import (
	"context"
	"errors"
	"flag"
	"io"
	"log"
	"net"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

const host = "127.0.0.1" // to listen at, and for clients to connect to

func main() {
	port := flag.Int("port", 19092, "`PORT` that clients connect to first; broker n gets PORT+1+n")
	bootstrap := flag.String("bootstrap", "127.0.0.1:9092", "`ADDRESSES` of brokers, separated by commas")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	o, err := policy("shop", "ledger")
	if err == nil {
		err = run(ctx, *port, *bootstrap, o)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// policy keeps clients within a tenant's names, and denies one topic. To mask records too, set
// Edits.Records, as examples/policy does.
func policy(tenant, denied string) (proxy.Options, error) {
	edits, err := rewrite.Tenant(tenant)
	return proxy.Options{Edits: edits, Handler: proxy.DenyTopics(denied)}, err
}

// dialAny returns a function that tries addresses in order. Together they get 10 s, as some clients wait no longer.
func dialAny(addresses []string) proxy.Dial {
	dialer := net.Dialer{Timeout: 10 * time.Second / time.Duration(len(addresses))}
	return func(ctx context.Context) (net.Conn, error) {
		var failed error
		for _, address := range addresses {
			conn, err := dialer.DialContext(ctx, "tcp", strings.TrimSpace(address))
			if err == nil {
				return conn, nil
			}
			failed = errors.Join(failed, err)
		}
		return nil, failed
	}
}

// serve relays the clients of l to a broker, until l is closed. When ctx ends, their connections end at once.
func serve(ctx context.Context, p *proxy.Proxy, l net.Listener, dial proxy.Dial) {
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // for example, no file descriptor is free
			log.Print(err)
			time.Sleep(time.Second)
			continue
		}
		go func() {
			if err := p.ServeConn(ctx, conn, dial); err != nil && err != io.EOF && ctx.Err() == nil {
				log.Print(err)
			}
		}()
	}
}

// A route leads from a port to a broker.
type route struct {
	listener   net.Listener
	broker     string
	disconnect context.CancelFunc // ends the connections of its clients at once
}

// run relays until ctx ends, and then waits until the connections have stopped gracefully.
// The port first leads to one of the addresses in bootstrap, which commas separate.
// Give several: with only one, no new client gets in while that broker is down, and after a restart no client does.
func run(ctx context.Context, first int, bootstrap string, o proxy.Options) (err error) {
	var p *proxy.Proxy
	var mu sync.Mutex
	routes := map[int]route{} // by port
	open := func(port int, broker string) error {
		mu.Lock()
		defer mu.Unlock()
		old, known := routes[port]
		if known && old.broker == broker || ctx.Err() != nil {
			return nil
		}
		if known {
			old.listener.Close()
			old.disconnect() // or its clients would stay with whichever broker has the old address now
			delete(routes, port)
		}
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if err != nil {
			return err
		}
		clients, disconnect := context.WithCancel(context.Background()) // not ctx, which would cut them off before Shutdown
		routes[port] = route{l, broker, disconnect}
		go serve(clients, p, l, dialAny(strings.Split(broker, ",")))
		return nil
	}
	// Clients connect to the addresses that they find in responses. This function gets a broker's real
	// address, and returns that of a port which leads there.
	o.Edits.Endpoints.Response = func(e rewrite.Endpoint) ([]byte, int32) {
		if e.Key == fastcodec.DescribeQuorum || e.NodeID < 0 { // DescribeQuorum lists controllers
			return []byte(host), 0
		}
		port := first + 1 + int(e.NodeID)
		if err := open(port, net.JoinHostPort(string(e.Host), strconv.Itoa(int(e.Port)))); err != nil {
			log.Printf("broker %d: %v", e.NodeID, err)
			return []byte(host), 0 // only this broker fails, and no client is sent to another program
		}
		return []byte(host), int32(port)
	}
	if p, err = proxy.New(o); err != nil {
		return err
	}
	if err := open(first, bootstrap); err != nil {
		return err
	}
	for err := findBrokers(ctx, first); err != nil && ctx.Err() == nil; err = findBrokers(ctx, first) {
		log.Printf("looking for brokers: %v", err)
		time.Sleep(time.Second)
	}
	<-ctx.Done()
	mu.Lock()
	for _, r := range routes {
		r.listener.Close()
	}
	mu.Unlock()
	limit, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	return p.Shutdown(limit)
}

// findBrokers sends Metadata through the proxy. That opens the ports to which the clients of an earlier run reconnect.
func findBrokers(ctx context.Context, port int) error {
	c, err := client.Dial(ctx, net.JoinHostPort(host, strconv.Itoa(port)), client.Options{})
	if err != nil {
		return err
	}
	defer c.Close()
	req := metadata.NewRequestData()
	return c.Do(ctx, &req, new(metadata.Response))
}
