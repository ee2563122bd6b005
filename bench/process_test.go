package main

// Each server or relay runs in a process of its own, so that its costs don't include the client's.

import (
	"bufio"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"flag"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

var setupFlag = flag.String("setup", "", "run the server or relay that `JSON` describes instead of the tests")

// A setup describes a process.
type setup struct {
	Codec             string
	Heap, MemoryLimit int // bytes of live heap, and GOMEMLIMIT; 0 for neither

	Upstream string           // the address of a broker, which makes the process a relay
	Prefix   string           // of topics
	Job      relayJob         // for each Produce request, or each Fetch response
	Key      fastcodec.APIKey // of the load, which says which of these
	NoSplice bool             // the relay with kmsg reads each frame whole
	BothTLS  bool             // the broker has TLS too

	Server    bool // kafkawire's relay is a proxy.Server
	Link      bool // kafkawire's relay is a relay.Link
	Unwrapped bool // kafkawire's relay doesn't call proxy.BeneathTLS
}

// A serveFunc serves a connection, with TLS unless config is nil.
type serveFunc func(conn net.Conn, config *tls.Config) error

var servers = map[string]func(net.Conn, *tls.Config, *batchLog) error{
	kafkawire:    serveKafkawire,
	"plain kmsg": serveKmsg,
	"tuned kmsg": serveTunedKmsg,
	"floor":      serveFloor,
}

func serveKafkawire(conn net.Conn, config *tls.Config, log *batchLog) error {
	if config != nil {
		return (&Server{log}).ServeTLS(conn, config)
	}
	return (&Server{log}).Serve(conn)
}

// secured returns the server's side of TLS on conn, or conn if config is nil.
func secured(conn net.Conn, config *tls.Config) net.Conn {
	if config == nil {
		return conn
	}
	return tls.Server(conn, config)
}

func (s setup) serveFunc() serveFunc {
	if s.Upstream != "" {
		return relays[s.Codec](s)
	}
	log := newLog()
	return func(conn net.Conn, config *tls.Config) error { return servers[s.Codec](conn, config, log) }
}

func TestMain(m *testing.M) {
	flag.Parse()
	if *setupFlag != "" {
		var s setup
		must(json.Unmarshal([]byte(*setupFlag), &s))
		runProcess(s)
		return
	}
	m.Run()
}

// A status is what a process reports about itself.
type status struct {
	Port, TLSPort          int64
	CPU                    time.Duration
	Allocations, Allocated uint64 // objects and bytes since the start
	Live                   uint64 // bytes of heap and stacks
	Collections            uint32
	Viewed                 uint64 // the sum of what a relay has read for viewJob
}

// The commands on a process's standard input. It answers each with a status.
const (
	reportNow byte = iota
	reportAfterCollecting
)

// runProcess serves on loopback until its standard input ends.
func runProcess(s setup) {
	port, tlsPort := s.start()
	if s.Heap > 0 {
		defer runtime.KeepAlive(fillHeap(s.Heap))
	}
	if s.MemoryLimit > 0 {
		debug.SetMemoryLimit(int64(s.MemoryLimit))
	}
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
		now := status{port, tlsPort, cpuTime(), m.Mallocs, m.TotalAlloc, m.HeapAlloc + m.StackInuse, m.NumGC, viewed.Load()}
		must(binary.Write(os.Stdout, binary.BigEndian, now))
	}
}

// start starts serving, and returns the ports without and with TLS. A proxy.Server has only one.
func (s setup) start() (port, tlsPort int64) {
	if s.Server && s.Codec == kafkawire {
		port = startServerRelay(s)
		return port, port
	}
	serve := s.serveFunc()
	return listen(serve, nil), listen(serve, selfSigned())
}

// listen serves a new port, and returns its number.
func listen(serve serveFunc, config *tls.Config) int64 {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	go func() {
		for {
			conn, err := l.Accept()
			must(err)
			go func() { must(serve(conn, config)) }() // no connection ends before the process
		}
	}()
	return int64(l.Addr().(*net.TCPAddr).Port)
}

func selfSigned() *tls.Config {
	public, private, err := ed25519.GenerateKey(nil)
	must(err)
	template := new(x509.Certificate)
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(err)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: private}}}
}

// A process is a running server or relay.
type process struct {
	setup
	commands      io.Writer
	reports       io.Reader
	port, tlsPort int64
	conns         []net.Conn
}

// startProcess starts a server or relay on one CPU. It ends with the test.
func startProcess(t testing.TB, s setup) *process {
	self, err := os.Executable()
	must(err)
	text, err := json.Marshal(s)
	must(err)
	cmd := exec.Command(self, "-setup", string(text))
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOMAXPROCS=1"), os.Stderr
	commands, err := cmd.StdinPipe()
	must(err)
	reports, err := cmd.StdoutPipe()
	must(err)
	must(cmd.Start())
	p := &process{setup: s, commands: commands, reports: reports}
	t.Cleanup(func() {
		commands.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("the process of %s: %v", s.Codec, err)
		}
		for _, conn := range p.conns {
			conn.Close()
		}
	})
	first := p.ask(reportNow)
	p.port, p.tlsPort = first.Port, first.TLSPort
	return p
}

func (p *process) ask(command byte) (s status) {
	_, err := p.commands.Write([]byte{command})
	must(err)
	must(binary.Read(p.reports, binary.BigEndian, &s))
	return s
}

// dial returns a connection that stays open until the process has ended.
func (p *process) dial(secure bool) net.Conn {
	port := p.port
	if secure {
		port = p.tlsPort
	}
	conn, err := net.DialTCP("tcp", nil, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: int(port)})
	must(err)
	p.conns = append(p.conns, conn)
	return conn
}
