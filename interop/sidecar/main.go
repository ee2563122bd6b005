// Command sidecar stands before one broker in the parts "names" and "restarts". It forwards with a
// relay.Link or with ServeConn, and stops at SIGTERM. It fails if Shutdown returns an error.
//
// With a Link, it prints what it counts. count.go describes those lines.
package main

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/relay"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/interop/certs"
)

const (
	host      = "127.0.0.1" // to listen at, and for clients to connect to
	stopLimit = 20 * time.Second
)

var (
	broker    = flag.String("broker", "", "`ADDRESS` of the broker")
	node      = flag.Int("node", 1, "`ID` of the broker")
	base      = flag.Int("base", 0, "the sidecar of broker n listens at `PORT`+n")
	serveConn = flag.Bool("serveconn", false, "forward with ServeConn, not with a Link")
	version   = flag.String("tls", "", "serve only clients that negotiate this `VERSION`, such as \"TLS 1.2\"")
	folder    = flag.String("certs", "", "`FOLDER` with the certificate local.pem")
)

func main() {
	flag.Parse()
	log.SetFlags(log.Lmicroseconds)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	run := runLinks
	if *serveConn {
		run = runProxy
	}
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

// runLinks serves each client with a Link until ctx ends.
func runLinks(ctx context.Context) error {
	rewriter, err := rewrite.Compile(addresses())
	if err != nil {
		return err
	}
	var running sync.WaitGroup
	var mu sync.Mutex
	var failed error
	err = accept(ctx, func(client net.Conn) {
		link := countingLink(rewriter)
		running.Go(func() {
			report(client, link.Serve(client, func() (net.Conn, error) { return dial(context.Background()) }))
		})
		running.Go(func() {
			<-ctx.Done()
			err := shutDown(link.Shutdown)
			mu.Lock()
			defer mu.Unlock()
			failed = errors.Join(failed, err)
		})
	})
	if err != nil {
		return err
	}
	running.Wait()
	return failed
}

// runProxy passes each client to ServeConn until ctx ends.
func runProxy(ctx context.Context) error {
	p, err := proxy.New(proxy.Options{Edits: addresses()})
	if err != nil {
		return err
	}
	err = accept(ctx, func(client net.Conn) {
		go func() { report(client, p.ServeConn(context.Background(), client, dial)) }()
	})
	if err != nil {
		return err
	}
	return shutDown(p.Shutdown)
}

// addresses returns the edit that sends clients to the brokers' sidecars.
func addresses() (edits rewrite.Edits) {
	edits.Endpoints.Response = func(e rewrite.Endpoint) ([]byte, int32) {
		if e.Key == fastcodec.DescribeQuorum || e.NodeID < 0 { // DescribeQuorum lists controllers
			return []byte(host), 0
		}
		return []byte(host), int32(*base) + e.NodeID
	}
	return edits
}

// accept calls start with each new client, and returns nil when ctx has ended.
func accept(ctx context.Context, start func(client net.Conn)) error {
	config, err := tlsConfig()
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", fmt.Sprintf("%s:%d", host, *base+*node))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { l.Close() })
	for {
		client, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}
		if config != nil {
			client = tls.Server(relay.BeneathTLS(client), config)
		}
		start(client)
	}
}

// tlsConfig returns nil without the flag -tls. Otherwise it offers all versions, as kafkawire proxy does,
// and fails a client that ends up with another one. That checks the settings that clients use for both programs.
func tlsConfig() (*tls.Config, error) {
	if *version == "" {
		return nil, nil
	}
	config, err := certs.Config(*folder, "local")
	if err != nil {
		return nil, err
	}
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if got := tls.VersionName(s.Version); got != *version {
			return fmt.Errorf("the client has negotiated %s, want %s", got, *version)
		}
		return nil
	}
	return config, nil
}

func dial(ctx context.Context) (net.Conn, error) {
	dialer := net.Dialer{Timeout: 10 * time.Second}
	return dialer.DialContext(ctx, "tcp", *broker)
}

// shutDown calls a Shutdown method with a time limit.
func shutDown(shutdown func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), stopLimit)
	defer cancel()
	return shutdown(ctx)
}

// report logs the error of a connection that has ended.
func report(client net.Conn, err error) {
	if err != nil && err != io.EOF {
		log.Printf("%v: %v", client.RemoteAddr(), err)
	}
}
