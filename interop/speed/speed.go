//go:build linux

// Package speed measures what the proxy costs at a real broker, beside HAProxy. In a turn,
// franz-go produces batches through one proxy, and fetches them back. A round has several turns
// for each proxy, and gives one figure for each.
//
//	go run -C bench . -only Broker
package speed

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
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
	Time         time.Duration // the most for all rounds; with 0, each row runs one tiny turn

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
	conns, each int // connections, and batches per connection and turn
	codec       records.Codec
	policy      string // see ./policies; without one, the proxy is the command
	tls         bool
	onlyProduce bool
	byName      bool // Produce has version 12, the last with the names of topics
	noSplice    bool // HAProxy copies, which is cheaper for small frames
}

var rows = []row{
	{name: "16 KB pass", size: 16e3, conns: 4, each: 100},
	{name: "1 MB pass", size: 1e6, conns: 4, each: 4},
	{name: "16 KB pass with TLS", size: 16e3, conns: 4, each: 100, tls: true},
	{name: "1 MB pass with TLS", size: 1e6, conns: 4, each: 4, tls: true},
	{name: "one record on 1,000 connections", size: 1, conns: 1000, each: 2, onlyProduce: true},
	{name: "one record on 1,000 connections, HAProxy without splice", size: 1, conns: 1000, each: 2, onlyProduce: true, noSplice: true},
	{name: "1 MB of lz4 edited", size: 1e6, conns: 4, each: 4, codec: records.LZ4, policy: "header"},
	{name: "1 MB of zstd edited", size: 1e6, conns: 4, each: 4, codec: records.Zstd, policy: "header"},
	{name: "1 MB with an access policy", size: 1e6, conns: 4, each: 4, policy: "access"},
	{name: "16 KB with Permit", size: 16e3, conns: 4, each: 100, policy: "permit", onlyProduce: true, byName: true},
	{name: "1 MB with Permit", size: 1e6, conns: 4, each: 4, policy: "permit", onlyProduce: true, byName: true},
	{name: "16 KB with Permit and a prefix", size: 16e3, conns: 4, each: 100, policy: "tenant", onlyProduce: true, byName: true},
	{name: "1 MB with Permit and a prefix", size: 1e6, conns: 4, each: 4, policy: "tenant", onlyProduce: true, byName: true},
	{name: "16 KB with Permit, a prefix and TLS", size: 16e3, conns: 4, each: 100, policy: "tenant", tls: true, onlyProduce: true, byName: true},
	{name: "1 MB with Permit, a prefix and TLS", size: 1e6, conns: 4, each: 4, policy: "tenant", tls: true, onlyProduce: true, byName: true},
}

const (
	turns     = 8  // per round and proxy, for over 100 requests
	maxRounds = 30 // the broker then has about 4 GB per proxy
)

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
	congestion, err := os.ReadFile("/proc/sys/net/ipv4/tcp_congestion_control")
	if err != nil {
		return nil, err
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // the load shares the CPUs with the proxies
	results := bytes.NewBufferString("haproxy: " + version + "\ncongestion: " + string(congestion))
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
	// The order varies, since the kernel charges some work of a turn to the proxy that runs next.
	random := rand.New(rand.NewPCG(1, 2))
	rounds := func(most, turns, atOnce int, until time.Duration) error {
		for _, s := range sides {
			s.produce, s.fetch = nil, nil
		}
		for n := 0; n == 0 || n < most && time.Since(begun) < until; n++ {
			for range turns {
				for _, i := range random.Perm(len(sides)) {
					if err := l.turn(ctx, sides[i], atOnce); err != nil {
						return fmt.Errorf("%s: %w", sides[i].name, err)
					}
				}
			}
		}
		return nil
	}
	// Short rounds first warm up the JVM, and connect slowly enough for the broker's backlog.
	if err := rounds(20, 1, 16, span/6); err != nil {
		return err
	}
	if b.Time > 0 {
		if err := rounds(maxRounds, turns, w.conns, span); err != nil {
			return err
		}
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

// costs are those of one API at one proxy, by turn.
type costs []cost

type cost struct {
	cpu       time.Duration
	latencies []time.Duration // one per request
}

// write writes a line per round.
func (c costs) write(w *bytes.Buffer, input, side string, residentKiB int) {
	for round := range slices.Chunk(c, turns) {
		var cpu time.Duration
		var latencies []time.Duration
		for _, turn := range round {
			cpu, latencies = cpu+turn.cpu, append(latencies, turn.latencies...)
		}
		slices.Sort(latencies)
		n := len(latencies)
		fmt.Fprintf(w, "BenchmarkBroker/input=%s/codec=%s %d %d cpu-ns/op %d resident-MiB %.2f p99-ms\n",
			strings.ReplaceAll(input, " ", "_"), side, n, cpu/time.Duration(n), residentKiB>>10, 1000*latencies[n*99/100].Seconds())
	}
}
