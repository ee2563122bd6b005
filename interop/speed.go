//go:build linux

// The proxy's cost at a real broker.

package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kafkawire/kafkawire/interop/speed"
)

var (
	speedResults = flag.String("speed-results", "", "let the part speed measure, and write Go benchmark results to `FILE`; without it, the part only checks that it works")
	speedTime    = flag.Duration("speed-time", 12*time.Minute, "the most `TIME` for all rounds of the part speed")
	speedRows    = flag.String("speed-rows", "", "in the part speed, run only the rows that match `REGEXP`")
	speedBeside  = flag.String("speed-beside", "", "in the part speed, also run the proxy of the checkout in `DIR`")
)

func (x *interop) speed() error {
	begun := time.Now()
	b := speed.Benchmark{
		Root: filepath.Dir(x.here), Beside: *speedBeside, Dir: x.dir, Rows: *speedRows,
		Broker: x.cluster.addresses(brokerPort)[0], TLSBroker: x.cluster.addresses(tlsPort)[0],
		Certs: x.certs, ServerName: clientName, Login: plain.Auth{User: user, Pass: password}.AsMechanism(),
		Host: proxyHost, Port: firstPort,
	}
	if *speedResults != "" {
		b.Time = *speedTime
	}
	results, err := b.Run(x.ctx)
	if err != nil {
		return err
	}
	fmt.Printf("speed: every record passed kafkawire and HAProxy, %.0f s\n", time.Since(begun).Seconds())
	if *speedResults == "" {
		return nil
	}
	return os.WriteFile(*speedResults, results, 0o644)
}
