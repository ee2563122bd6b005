// Relay measures what the proxy costs: frames per second and CPU per frame, compared with a
// relay that only calls io.Copy, and the memory of idle connections. Each
// runs as its own process on loopback, one after the other. The broker that they connect to
// replays recorded responses. For frames of 16 KiB to 16 MiB, which are generated, it measures
// CPU per GB and allocations; -only "; 1000 KiB" selects the rows that have a bar.
//
//	go run -C bench ./relay [-rounds 7] [-time 2s] [-idle 2000] [-check] [-json FILE]
//
// It prints medians. -json appends them to a file, as JSON lines. With -check, the exit
// status is 1 if a bar is missed.
package main

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/bench/result"
	"github.com/kafkawire/kafkawire/fastcodec"
)

func main() {
	var o options
	role := flag.String("role", "", "run as this process: proxy or relay")
	upstream := flag.String("upstream", "", "the address of the broker")
	job := flag.String("job", "", "what the proxy does with large frames, with -role")
	secure := flag.Bool("tls", false, "speak TLS to clients, with -role")
	flag.IntVar(&o.rounds, "rounds", 7, "rounds of each")
	flag.DurationVar(&o.span, "time", 2*time.Second, "length of a round")
	flag.IntVar(&o.idle, "idle", 2000, "idle connections")
	flag.BoolVar(&o.check, "check", false, "fail if a bar is missed")
	flag.StringVar(&o.json, "json", "", "append JSON lines to `FILE`")
	flag.StringVar(&o.profile, "profile", "", "write a CPU profile of the last proxy to `FILE`")
	flag.StringVar(&o.only, "only", "", "measure only work with `TEXT` in its name")
	flag.Parse()
	var err error
	switch *role {
	case "proxy":
		err = runProxy(*upstream, o.profile, *job, *secure)
	case "relay":
		err = runRelay(*upstream, *secure)
	default:
		err = o.measure()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "relay:", err)
		os.Exit(1)
	}
}

type options struct {
	rounds, idle        int
	span                time.Duration
	check               bool
	json, profile, only string
}

func (o *options) measure() error {
	fmt.Printf("%d CPUs, %d rounds of %v each, medians\n\n", runtime.NumCPU(), o.rounds, o.span)
	var lines []result.Line
	for _, w := range works {
		if !strings.Contains(w.name, o.only) {
			continue
		}
		l, err := o.compare(w)
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		lines = append(lines, l)
	}
	for _, j := range jobs {
		for _, at := range scales {
			if name := j.name + "; " + at.name; strings.Contains(name, o.only) {
				l, err := o.compareLarge(name, j, at)
				if err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
				lines = append(lines, l)
			}
		}
	}
	if strings.Contains("idle connections", o.only) {
		l, err := o.memory()
		if err != nil {
			return err
		}
		lines = append(lines, l)
	}
	if strings.Contains("latency", o.only) {
		l, err := o.latency()
		if err != nil {
			return err
		}
		lines = append(lines, l)
	}
	missed := 0
	for _, l := range lines {
		if l.Missed() {
			missed++
			fmt.Printf("MISSED: %s: %.2f, bar %.2f\n", l.Input, l.Ratio, l.Bar)
		}
	}
	if err := result.Write(o.json, lines); err != nil {
		return err
	}
	if o.check && missed > 0 {
		return fmt.Errorf("%d bars missed", missed)
	}
	return nil
}

// compare measures the proxy and the relay in turn.
func (o *options) compare(w work) (l result.Line, err error) {
	answers, err := w.answers()
	if err != nil {
		return l, err
	}
	to, err := upstream(answers)
	if err != nil {
		return l, err
	}
	defer to.Close()
	rate, cpu := map[string][]float64{}, map[string][]float64{}
	for range o.rounds {
		for _, role := range []string{"relay", "proxy"} {
			c, err := start(role, to.Addr().String(), o.profile, w.tls)
			if err != nil {
				return l, err
			}
			w.run(c.at, o.span/4) // warms up; an error recurs below
			before, _ := c.ask("usage")
			begun := time.Now()
			n, err := w.run(c.at, o.span)
			took := time.Since(begun)
			after, _ := c.ask("usage")
			c.end()
			if err == nil && n == 0 {
				err = errors.New("no answers")
			}
			if err != nil {
				return l, fmt.Errorf("%s: %w", role, err)
			}
			rate[role] = append(rate[role], float64(n)/took.Seconds())
			cpu[role] = append(cpu[role], float64(after-before)/float64(n))
		}
	}
	fmt.Printf("%s, %d connections, %d different answers\n", w.name, w.conns, len(answers))
	for _, role := range []string{"relay", "proxy"} {
		fmt.Printf("  %-6s %12.0f frames/s %10.0f ns CPU per frame\n", role, median(rate[role]), median(cpu[role]))
	}
	l = result.Line{Work: "Proxy", Input: w.name, Against: "io.Copy", Bar: w.bar, Aim: 1,
		OursRounds: cpu["proxy"], TheirsRounds: cpu["relay"], Unit: "ns/op",
		Ratio: median(rate["proxy"]) / median(rate["relay"]), Ours: median(cpu["proxy"]), Theirs: median(cpu["relay"])}
	fmt.Printf("  proxy/relay: %.2f of the frames, %.2f of the CPU\n\n", l.Ratio, l.Ours/l.Theirs)
	return l, nil
}

// latency measures small Produce requests, one at a time: to the broker, through the relay,
// and through the proxy. The fastest round of each counts: the scheduler's choices at the start
// of a process, relay or proxy, change its latency by a factor of three.
func (o *options) latency() (l result.Line, err error) {
	w := work{key: fastcodec.Produce, version: 13, request: 200}
	answers, err := w.answers()
	if err != nil {
		return l, err
	}
	to, err := upstream(answers[:1])
	if err != nil {
		return l, err
	}
	defer to.Close()
	fastest := map[string][]float64{} // in µs, sorted
	medians := map[string][]float64{} // of each round, in ns
	for range o.rounds {
		for _, role := range []string{"direct", "relay", "proxy"} {
			at := to.Addr().String()
			if role != "direct" {
				c, err := start(role, at, "", false)
				if err != nil {
					return l, err
				}
				defer c.end()
				at = c.at
			}
			conn, err := net.Dial("tcp", at)
			if err != nil {
				return l, err
			}
			var all []float64
			for end := time.Now().Add(o.span / 2); time.Now().Before(end); {
				begun := time.Now()
				if err := w.exchange(conn, len(answers[0])); err != nil {
					return l, err
				}
				all = append(all, float64(time.Since(begun).Nanoseconds())/1000)
			}
			conn.Close()
			slices.Sort(all)
			medians[role] = append(medians[role], 1000*median(all))
			if best := fastest[role]; best == nil || median(all) < median(best) {
				fastest[role] = all
			}
		}
	}
	fmt.Println("latency of small Produce requests, one at a time")
	for _, role := range []string{"direct", "relay", "proxy"} {
		v := fastest[role]
		fmt.Printf("  %-6s %6.0f µs median %6.0f µs 99th percentile\n", role, median(v), v[len(v)*99/100])
	}
	fmt.Println()
	return result.Line{Work: "Proxy", Input: "latency of small Produce requests, median", Against: "io.Copy", Aim: 1,
		OursRounds: medians["proxy"], TheirsRounds: medians["relay"], Unit: "ns/op",
		Ratio: median(fastest["relay"]) / median(fastest["proxy"]), Ours: 1000 * median(fastest["proxy"]), Theirs: 1000 * median(fastest["relay"])}, nil
}

func median(v []float64) float64 {
	v = slices.Sorted(slices.Values(v))
	return v[len(v)/2]
}

// idleBar is the memory that an idle connection may take, in bytes.
const idleBar = 16 << 10

// memory measures idle connections, each after one request and its response.
func (o *options) memory() (l result.Line, err error) {
	w := works[0]
	answers, err := w.answers()
	if err != nil {
		return l, err
	}
	to, err := upstream(answers[:1])
	if err != nil {
		return l, err
	}
	defer to.Close()
	each := map[string]float64{}
	for _, role := range []string{"relay", "proxy"} {
		c, err := start(role, to.Addr().String(), "", false)
		if err != nil {
			return l, err
		}
		inUse, resident := c.ask("collect")
		all := make([]net.Conn, 0, o.idle)
		for range o.idle {
			conn, err := net.Dial("tcp", c.at)
			if err == nil {
				all = append(all, conn)
				err = w.exchange(conn, len(answers[0]))
			}
			if err != nil {
				return l, err
			}
		}
		n := int64(o.idle)
		inUse1, resident1 := c.ask("now")
		inUse2, resident2 := c.ask("collect")
		fmt.Printf("%s, %d idle connections: %d bytes resident each, %d of heap and stacks; %d and %d after a collection\n",
			role, n, (resident1-resident)/n, (inUse1-inUse)/n, (resident2-resident)/n, (inUse2-inUse)/n)
		each[role] = float64((resident1 - resident) / n)
		if resident1 == 0 { // this system doesn't say
			each[role] = float64((inUse1 - inUse) / n)
		}
		for _, conn := range all {
			conn.Close()
		}
		c.end()
	}
	return result.Line{Work: "Memory", Input: fmt.Sprintf("%d idle connections, resident", o.idle), Against: "io.Copy", Bar: 1,
		OursRounds: []float64{each["proxy"]}, TheirsRounds: []float64{each["relay"]}, Unit: "B/conn",
		Ratio: idleBar / each["proxy"], Ours: each["proxy"], Theirs: each["relay"]}, nil
}
