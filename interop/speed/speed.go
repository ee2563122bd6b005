//go:build linux

// Package speed measures what the proxy costs at a real broker, beside HAProxy. In each round,
// franz-go produces the same batches through each proxy in turn, and fetches them back.
//
//	go run -C bench . -only Broker
package speed

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Benchmark says what to measure, and where the broker is.
type Benchmark struct {
	Root, Beside string        // checkouts to build the proxy in; Beside is optional
	Dir          string        // for programs and logs
	Rows         string        // a regular expression
	Time         time.Duration // the most for all rounds; with 0, each row runs one tiny round

	Broker, TLSBroker string
	Login             sasl.Mechanism // at TLSBroker
	Certs             string         // the folder with ca.pem, proxy.pem and client.pem
	ServerName        string         // in proxy.pem

	Host string // where the proxies listen
	Port int    // of the first one
}

// A row is one kind of traffic.
type row struct {
	name        string
	size        int // of a batch before compression
	conns, each int // connections, and batches per connection and round
	codec       records.Codec
	policy      string // see ./policies; without one, the proxy is the command
	tls         bool
	onlyProduce bool
}

var rows = []row{
	{name: "16 KB pass", size: 16e3, conns: 4, each: 40},
	{name: "1 MB pass", size: 1e6, conns: 4, each: 4},
	{name: "16 KB pass with TLS", size: 16e3, conns: 4, each: 40, tls: true},
	{name: "1 MB pass with TLS", size: 1e6, conns: 4, each: 4, tls: true},
	{name: "one record on 1,000 connections", size: 1, conns: 1000, each: 2, onlyProduce: true},
	{name: "1 MB with an access policy", size: 1e6, conns: 4, each: 4, policy: "access"},
	{name: "1 MB of lz4 edited", size: 1e6, conns: 4, each: 2, codec: records.LZ4, policy: "header"},
	{name: "1 MB of zstd edited", size: 1e6, conns: 4, each: 2, codec: records.Zstd, policy: "header"},
}

const maxRounds = 90

// Run returns the results in the format of Go benchmarks.
func (b *Benchmark) Run(ctx context.Context) ([]byte, error) {
	pattern, err := regexp.Compile(b.Rows)
	if err != nil {
		return nil, err
	}
	chosen := slices.DeleteFunc(slices.Clone(rows), func(w row) bool { return !pattern.MatchString(w.name) })
	if len(chosen) == 0 {
		return nil, fmt.Errorf("no row matches %q", b.Rows)
	}
	programs, version, err := b.programs(ctx)
	if err != nil {
		return nil, err
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // the load shares the CPUs with the proxies
	results := bytes.NewBufferString("haproxy: " + version + "\n")
	end := time.Now().Add(b.Time)
	for i, w := range chosen {
		if b.Time == 0 {
			w.conns, w.each = min(w.conns/2, 50), 1
		}
		share := time.Until(end) / time.Duration(len(chosen)-i)
		if err := b.measure(ctx, w, programs, share, results); err != nil {
			return nil, fmt.Errorf("%s: %w", w.name, err)
		}
	}
	return results.Bytes(), nil
}

// measure runs one row for about the given time, with new processes and a new topic.
func (b *Benchmark) measure(ctx context.Context, w row, programs []program, span time.Duration, results *bytes.Buffer) error {
	begun := time.Now()
	l, err := newLoad(ctx, w, b.Broker)
	if err != nil {
		return err
	}
	defer l.direct.Close()
	var sides []*side
	for i, p := range programs {
		s, err := b.start(ctx, p, w, fmt.Sprintf("%s:%d", b.Host, b.Port+i))
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		defer s.stop()
		sides = append(sides, s)
	}
	rounds := func(most, atOnce int, until time.Duration) error {
		for _, s := range sides {
			s.produce, s.fetch = costs{}, costs{}
		}
		for i := 0; i == 0 || i < most && time.Since(begun) < until; i++ {
			for j := range sides {
				s := sides[(i+j)%len(sides)]
				if err := l.round(ctx, s, atOnce); err != nil {
					return fmt.Errorf("%s: %w", s.name, err)
				}
			}
		}
		return nil
	}
	// The first rounds warm up the JVM, and connect slowly enough for the broker's backlog.
	if err := rounds(20, 16, span/6); err != nil {
		return err
	}
	if err := rounds(maxRounds, w.conns, span); err != nil {
		return err
	}
	for _, s := range sides {
		resident, err := s.peakResident()
		if err != nil {
			return err
		}
		s.produce.write(results, w.name+", Produce", s.name, resident)
		s.fetch.write(results, w.name+", Fetch", s.name, resident)
	}
	return l.finish(ctx)
}

// costs are those of one API at one proxy.
type costs struct {
	cpu       []time.Duration // per request, by round
	latencies []time.Duration // of all requests
}

// write writes a line per round. The first also has the figures of all rounds together.
func (c *costs) write(w *bytes.Buffer, input, side string, residentKiB int) {
	slices.Sort(c.latencies)
	for i, cpu := range c.cpu {
		fmt.Fprintf(w, "BenchmarkBroker/input=%s/codec=%s 1 %d cpu-ns/op", strings.ReplaceAll(input, " ", "_"), side, cpu)
		if i == 0 {
			fmt.Fprintf(w, " %d resident-MiB %.2f p99-ms", residentKiB>>10, 1000*c.latencies[len(c.latencies)*99/100].Seconds())
		}
		fmt.Fprintln(w)
	}
}
