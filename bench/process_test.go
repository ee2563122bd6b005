package main

// Each server runs in a process of its own, so that its costs don't include the client's.

import (
	"bufio"
	"encoding/binary"
	"flag"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"
)

var serverFlag = flag.String("server", "", "run the server of this `codec` instead of the tests")

var servers = map[string]func(io.ReadWriter, *batchLog) error{
	kafkawire:    func(conn io.ReadWriter, log *batchLog) error { return (&Server{log}).Serve(conn) },
	"kmsg":       serveKmsg,
	"tuned kmsg": serveTunedKmsg,
	"floor":      serveFloor,
}

func TestMain(m *testing.M) {
	flag.Parse()
	if *serverFlag != "" {
		runServer(servers[*serverFlag])
		return
	}
	m.Run()
}

// A status is what a server's process reports about itself.
type status struct {
	Port                   int64
	CPU                    time.Duration
	Allocations, Allocated uint64 // objects and bytes since the start
	Live                   uint64 // bytes of heap and stacks
}

// The commands on a server's standard input. It answers each with a status.
const (
	reportNow byte = iota
	reportAfterCollecting
)

// runServer serves on loopback until its standard input ends.
func runServer(serve func(io.ReadWriter, *batchLog) error) {
	log := &batchLog{ring: make([]byte, 0, logSize)}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	go func() {
		for {
			conn, err := l.Accept()
			must(err)
			go func() { must(serve(conn, log)) }() // no connection ends before the process
		}
	}()
	var m runtime.MemStats
	for in := bufio.NewReader(os.Stdin); ; {
		command, err := in.ReadByte()
		if err != nil {
			return
		}
		if command == reportAfterCollecting {
			runtime.GC()
			runtime.GC() // a sync.Pool keeps its items for one collection
		}
		runtime.ReadMemStats(&m)
		s := status{int64(l.Addr().(*net.TCPAddr).Port), cpuTime(), m.Mallocs, m.TotalAlloc, m.HeapAlloc + m.StackInuse}
		must(binary.Write(os.Stdout, binary.BigEndian, s))
	}
}

// A process is a running server.
type process struct {
	codec    string
	commands io.Writer
	reports  io.Reader
	address  net.TCPAddr
	conns    []net.Conn
}

// startServer starts the server of a codec on one CPU. It ends with the test.
func startServer(t testing.TB, codec string) *process {
	self, err := os.Executable()
	must(err)
	cmd := exec.Command(self, "-server", codec)
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOMAXPROCS=1"), os.Stderr
	commands, err := cmd.StdinPipe()
	must(err)
	reports, err := cmd.StdoutPipe()
	must(err)
	must(cmd.Start())
	p := &process{codec: codec, commands: commands, reports: reports}
	t.Cleanup(func() {
		commands.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("the server of %s: %v", codec, err)
		}
		for _, conn := range p.conns {
			conn.Close()
		}
	})
	p.address = net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: int(p.ask(reportNow).Port)}
	return p
}

func (p *process) ask(command byte) (s status) {
	_, err := p.commands.Write([]byte{command})
	must(err)
	must(binary.Read(p.reports, binary.BigEndian, &s))
	return s
}

// dial returns a connection that stays open until the server has ended.
func (p *process) dial() net.Conn {
	conn, err := net.DialTCP("tcp", nil, &p.address)
	must(err)
	p.conns = append(p.conns, conn)
	return conn
}
