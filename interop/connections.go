// Many connections to a proxy with TLS.

package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/interop/certs"
)

// monitorAddress is where the proxy has its metrics.
const monitorAddress = proxyHost + ":29520"

// connections opens and closes 20,000 connections while 5,000 are idle. Afterwards, the proxy
// must use what it used before.
func (x *interop) connections() error {
	const idle, count = 5_000, 20_000
	begun := time.Now()
	// To the proxy, a Server that answers ApiVersions is a broker. It costs less than Kafka.
	var h proxy.Handler
	h.HandleRequest(fastcodec.Metadata, func(*proxy.Request) {})
	broker, err := proxy.NewServer(proxy.ServerOptions{Options: proxy.Options{Handler: &h}, Listen: brokerHost + ":29701", Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		err = broker.Start()
	}
	if err != nil {
		return err
	}
	defer broker.Close()
	address, cert := fmt.Sprintf("%s:%d", clientHost, firstPort), filepath.Join(x.certs, "proxy.pem")
	p, err := launch(exec.Command(filepath.Join(x.dir, "kafkawire"), "proxy", "-listen", address, "-ports", "any", "-bootstrap", broker.Addr().String(), "-sasl",
		"-tls-cert", cert, "-tls-key", cert, "-monitor", monitorAddress), filepath.Join(x.dir, "connections-proxy.log"))
	if err != nil {
		return err
	}
	defer p.end(30 * time.Second)
	if err := listens(x.ctx, address); err != nil {
		return err
	}

	config, err := certs.Config(x.certs, "client")
	if err != nil {
		return err
	}
	config.CurvePreferences = []tls.CurveID{tls.X25519} // the cheapest one
	var kept []net.Conn
	defer func() {
		for _, c := range kept {
			c.Close()
		}
	}()
	// open opens connections, several at a time, and closes them after a response if they
	// aren't to be kept.
	open := func(n int, keep bool) error {
		var mu sync.Mutex
		var failed error
		var all sync.WaitGroup
		for range 20 {
			all.Go(func() {
				for range n / 20 {
					c, err := certs.Local{}.DialTLS(config)(x.ctx, "tcp", fmt.Sprintf("%s:%d", clientName, firstPort))
					if err == nil {
						err = askVersions(c)
					}
					mu.Lock()
					if err != nil {
						failed = err
					} else if keep {
						kept = append(kept, c)
					}
					mu.Unlock()
					if err != nil {
						return
					}
					if !keep {
						c.Close()
					}
				}
			})
		}
		all.Wait()
		return failed
	}
	// The heap grows with the first 10,000 or so, then stays as it is.
	if err := errors.Join(open(idle, true), open(count/2, false)); err != nil {
		return err
	}
	before, err := x.uses(idle)
	if err == nil {
		err = open(count, false)
	}
	if err != nil {
		return err
	}
	after, err := x.uses(idle)
	if err != nil {
		return err
	}
	fmt.Printf("connections: %d opened and closed while %d were idle, %.0f s; the proxy's", count, idle, time.Since(begun).Seconds())
	for i, u := range usage {
		fmt.Printf(" %s: %.0f before, %.0f after;", u.name, before[i], after[i])
		if math.Abs(after[i]-before[i]) > before[i]/10 {
			err = errors.Join(err, fmt.Errorf("%s: %.0f before, %.0f after", u.name, before[i], after[i]))
		}
	}
	fmt.Println()
	return err
}

// askVersions sends an ApiVersions request, and reads the response.
func askVersions(c net.Conn) error {
	if _, err := io.WriteString(c, "\x00\x00\x00\x0a\x00\x12\x00\x00\x00\x00\x00\x01\xff\xff"); err != nil {
		return err
	}
	f, err := fastcodec.NewReader(c, fastcodec.Limits{}).Next()
	if err == nil {
		f.Release()
	}
	return err
}

// usage are the metrics of the proxy that must not grow. The next garbage collection is when
// the heap has twice the size that the last one left.
var usage = []struct{ name, metric string }{
	{"bytes at the next collection", "go_memstats_next_gc_bytes"}, {"open files", "process_open_fds"}, {"goroutines", "go_goroutines"},
}

// uses returns the values of usage once the proxy has as many connections as it should.
func (x *interop) uses(connections int) (values []float64, err error) {
	err = until(x.ctx, "connections closed", func(ctx context.Context) (bool, error) {
		r, err := http.Get("http://" + monitorAddress + "/metrics")
		if err != nil {
			return false, err
		}
		defer r.Body.Close()
		text, err := io.ReadAll(r.Body)
		get := func(metric string) (v float64) {
			_, rest, _ := strings.Cut("\n"+string(text), "\n"+metric+" ")
			fmt.Sscan(rest, &v)
			return v
		}
		values = nil
		for _, u := range usage {
			values = append(values, get(u.metric))
		}
		open := get("kafkawire_connections")
		return int(open) == connections, errors.Join(err, fmt.Errorf("%.0f connections", open))
	})
	return values, err
}
