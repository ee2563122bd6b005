// Pauses measures what a stream of 16 MiB frames costs the proxy's host: the time to stop all
// goroutines for the collector, and the latency of a small client.
//
//	go run -C bench ./pauses [-beside DIR]
//
// The proxy alternates with that of another checkout, or else with its own build for the tag
// kafkawiresafe, which makes only ordinary system calls.
package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

const (
	rounds   = 30
	duration = time.Second // of a round, per proxy
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func listen(serve func(net.Conn)) string {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	go func() {
		for {
			go serve(must(l.Accept()))
		}
	}()
	return l.Addr().String()
}

// host runs the proxy. It collects only in the second half of its time, since each collection makes
// the runtime poll the network. It prints its address, and at the end of its input the pauses.
func host(broker string) {
	p := must(proxy.New(proxy.Options{Edits: rewrite.Edits{Versions: rewrite.Versions{Clamp: true}}}))
	out := json.NewEncoder(os.Stdout)
	check(out.Encode(listen(func(c net.Conn) {
		p.ServeConn(context.Background(), c, func(context.Context) (net.Conn, error) { return net.Dial("tcp", broker) })
	})))
	time.Sleep(duration / 2)
	for end := time.Now().Add(duration / 2); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		runtime.GC()
	}
	var stats debug.GCStats
	debug.ReadGCStats(&stats)
	must(io.Copy(io.Discard, os.Stdin))
	check(out.Encode(stats.Pause))
}

// answer is the broker.
func answer(c net.Conn) {
	defer c.Close()
	for frame := make([]byte, 17<<20); ; c.Write([]byte{0, 0, 0, 4, 0, 0, 0, 0}) {
		if _, err := io.ReadFull(c, frame[:4]); err != nil {
			return
		}
		io.ReadFull(c, frame[:binary.BigEndian.Uint32(frame)])
	}
}

// send returns the latencies of requests that it sends for one round.
func send(address string, size int, pause time.Duration) (times []time.Duration) {
	c, body := must(net.Dial("tcp", address)), make(fastcodec.Raw, size)
	defer c.Close()
	frame := must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Heartbeat}, &body))
	response := make([]byte, 8)
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(pause) {
		began := time.Now()
		must(c.Write(frame))
		must(io.ReadFull(c, response))
		times = append(times, time.Since(began))
	}
	return times
}

// A side is a build of this program, with its times of all rounds.
type side struct {
	program              string
	pauses, small, large []time.Duration
}

func (s *side) round(broker string) {
	cmd := exec.Command(s.program, "-host", broker)
	cmd.Stderr = os.Stderr
	in, out := must(cmd.StdinPipe()), json.NewDecoder(must(cmd.StdoutPipe()))
	check(cmd.Start())
	var address string
	check(out.Decode(&address))
	large := make(chan []time.Duration)
	go func() { large <- send(address, 16<<20, 0) }()
	s.small = append(s.small, send(address, 100, time.Millisecond)...)
	s.large = append(s.large, <-large...)
	in.Close()
	var pauses []time.Duration
	check(out.Decode(&pauses))
	s.pauses = append(s.pauses, pauses...)
	check(cmd.Wait())
}

func report(what string, ours, theirs []time.Duration) {
	ms := func(times []time.Duration, percentile int) float64 {
		slices.Sort(times)
		return 1000 * times[len(times)*percentile/100].Seconds()
	}
	fmt.Printf("%s: median %.2f / %.2f ms, p99 %.2f / %.2f ms.\n", what, ms(ours, 50), ms(theirs, 50), ms(ours, 99), ms(theirs, 99))
}

func main() {
	beside := flag.String("beside", "", "compare with the proxy of the checkout in `DIR`")
	broker := flag.String("host", "", "only run the proxy of one round, to the broker at `ADDRESS`")
	flag.Parse()
	if *broker != "" {
		host(*broker)
		return
	}
	temp := must(os.MkdirTemp("", "kafkawire-pauses"))
	defer os.RemoveAll(temp)
	ours, theirs := side{program: must(os.Executable())}, side{program: filepath.Join(temp, "host.exe")}
	build := exec.Command("go", "build", "-o", theirs.program)
	build.Dir, build.Stderr = *beside, os.Stderr
	if *beside == "" {
		build.Args = append(build.Args, "-tags", "kafkawiresafe")
	}
	build.Args = append(build.Args, must(filepath.Abs("pauses/main.go")))
	check(build.Run())
	address := listen(answer)
	for range rounds {
		ours.round(address)
		theirs.round(address)
	}
	report("Pauses per collection", ours.pauses, theirs.pauses)
	report("Requests of 100 bytes", ours.small, theirs.small)
	report("Requests of 16 MiB", ours.large, theirs.large)
}
