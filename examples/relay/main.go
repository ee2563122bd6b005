// Command relay is a proxy with its own listeners and dialing, for brokers without TLS or a login.
// It gives topics, groups and transactional ids a prefix, denies one topic, and checks no other rights.
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"net"
	"os"
	"os/signal"
	"strconv"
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
	bootstrap := flag.String("bootstrap", "127.0.0.1:9092", "`ADDRESS` of a broker")
	prefix := flag.String("prefix", "shop.", "`PREFIX` of names on the brokers")
	denied := flag.String("deny", "ledger", "`TOPIC` to deny, without the prefix")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	r := relay{first: *port, brokers: map[int]string{}}
	if err := r.run(ctx, *bootstrap, policy(*prefix, *denied)); err != nil {
		log.Fatal(err)
	}
}

// policy adds a prefix to names, and denies one topic.
func policy(prefix, denied string) rewrite.Edits {
	hide := func(topic string, edit rewrite.NameFunc) rewrite.NameFunc {
		return func(name, scratch []byte) ([]byte, rewrite.Action) {
			if string(name) == topic {
				return nil, rewrite.Hide
			}
			return edit(name, scratch)
		}
	}
	names := rewrite.Prefix(prefix)
	edits := rewrite.Edits{Topics: names, Groups: names, Transactions: names}
	edits.Topics.Request = hide(denied, names.Request)
	edits.Topics.Response = hide(prefix+denied, names.Response)
	return edits
}

// serve relays the clients of one listener until ctx ends.
func serve(ctx context.Context, p *proxy.Proxy, l net.Listener, dial proxy.Dial) {
	context.AfterFunc(ctx, func() { l.Close() })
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
			if err := p.ServeConn(ctx, conn, dial); err != nil && ctx.Err() == nil {
				log.Print(err)
			}
		}()
	}
}

type relay struct {
	first   int // the port that leads to the bootstrap broker
	proxy   *proxy.Proxy
	mu      sync.Mutex
	brokers map[int]string // the real address for each open port
}

// run relays until ctx ends, which also closes all ports and connections.
func (r *relay) run(ctx context.Context, bootstrap string, edits rewrite.Edits) (err error) {
	edits.Endpoints.Response = func(e rewrite.Endpoint) ([]byte, int32) {
		port := r.first + 1 + int(e.NodeID)
		if e.Key == fastcodec.DescribeQuorum { // it lists controllers, whose ids can equal those of brokers
			return []byte(host), int32(port)
		}
		if err := r.open(ctx, port, net.JoinHostPort(string(e.Host), strconv.Itoa(int(e.Port)))); err != nil {
			log.Printf("broker %d: %v", e.NodeID, err)
			return nil, -1 // fails the response, since another program may have that port
		}
		return []byte(host), int32(port)
	}
	if r.proxy, err = proxy.New(proxy.Options{Edits: edits}); err != nil {
		return err
	}
	if err := r.open(ctx, r.first, bootstrap); err != nil {
		return err
	}
	for err := r.findBrokers(ctx); err != nil && ctx.Err() == nil; err = r.findBrokers(ctx) {
		log.Printf("looking for brokers: %v", err)
		time.Sleep(time.Second)
	}
	<-ctx.Done()
	return nil
}

// findBrokers sends Metadata through the relay. That opens the ports to which the clients of an earlier run reconnect.
func (r *relay) findBrokers(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	c, err := client.Dial(ctx, net.JoinHostPort(host, strconv.Itoa(r.first)), client.Options{})
	if err != nil {
		return err
	}
	defer c.Close()
	req := metadata.NewRequestData()
	return c.Do(ctx, &req, new(metadata.Response))
}

// open stores a broker's address, and opens its port unless that is open.
func (r *relay) open(ctx context.Context, port int, broker string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, isOpen := r.brokers[port]; !isOpen {
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if err != nil {
			return err
		}
		go serve(ctx, r.proxy, l, func(ctx context.Context) (net.Conn, error) {
			r.mu.Lock()
			address := r.brokers[port]
			r.mu.Unlock()
			return (&net.Dialer{Timeout: 10 * time.Second}).DialContext(ctx, "tcp", address)
		})
	}
	r.brokers[port] = broker
	return nil
}
