// Pauses measures what a stream of 16 MiB frames costs the proxy's host: the time to stop all
// goroutines for the collector, and the latency of a small client. Compare
//
//	go run ./pauses
//	go run -tags kafkawiresafe ./pauses
//
// of which the second makes only ordinary system calls.
package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

const duration = 8 * time.Second

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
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

func report(what string, times []time.Duration) {
	slices.Sort(times)
	fmt.Printf("%s: median %v, 99th percentile %v, of %d\n", what, times[len(times)/2], times[len(times)*99/100], len(times))
}

// host runs the proxy, and collects regularly.
func host(broker string) {
	p := must(proxy.New(proxy.Options{Edits: rewrite.Edits{Versions: rewrite.Versions{Clamp: true}}}))
	fmt.Println(listen(func(c net.Conn) {
		p.ServeConn(context.Background(), c, func(context.Context) (net.Conn, error) { return net.Dial("tcp", broker) })
	}))
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(30 * time.Millisecond) {
		runtime.GC()
	}
	var stats debug.GCStats
	debug.ReadGCStats(&stats)
	report("pauses per collection", stats.Pause)
}

// answer is the broker.
func answer(c net.Conn) {
	for frame := make([]byte, 17<<20); ; c.Write([]byte{0, 0, 0, 4, 0, 0, 0, 0}) {
		if _, err := io.ReadFull(c, frame[:4]); err != nil {
			return
		}
		io.ReadFull(c, frame[:binary.BigEndian.Uint32(frame)])
	}
}

// send returns the latencies of requests that it sends until shortly before the proxy ends.
func send(address string, size int, pause time.Duration) (times []time.Duration) {
	c, body := must(net.Dial("tcp", address)), make(fastcodec.Raw, size)
	frame := must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Heartbeat}, &body))
	response := make([]byte, 8)
	for end := time.Now().Add(duration - time.Second/2); time.Now().Before(end); time.Sleep(pause) {
		began := time.Now()
		must(c.Write(frame))
		must(io.ReadFull(c, response))
		times = append(times, time.Since(began))
	}
	return times
}

func main() {
	if len(os.Args) > 1 {
		host(os.Args[1])
		return
	}
	cmd := exec.Command(must(os.Executable()), listen(answer))
	cmd.Stderr = os.Stderr
	out := must(cmd.StdoutPipe())
	must(cmd, cmd.Start())
	var address string
	must(fmt.Fscanln(out, &address))
	large := make(chan []time.Duration)
	go func() { large <- send(address, 16<<20, 0) }()
	report("small requests", send(address, 100, time.Millisecond))
	report("large requests", <-large)
	must(io.Copy(os.Stdout, out))
	must(cmd, cmd.Wait())
}
