package main

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// runProxy runs the proxy as "kafkawire proxy" does, with the options of a job if one is named.
func runProxy(upstream, profile, job string, secure bool) error {
	config, err := serverTLS(secure)
	if err != nil {
		return err
	}
	options := proxy.Options{FetchEndpoints: true}
	for _, j := range jobs {
		if j.name == job && j.configure != nil {
			j.configure(&options)
		}
	}
	s, err := proxy.NewServer(proxy.ServerOptions{TLS: config, Listen: "127.0.0.1:0", Bootstrap: []string{upstream}, Options: options, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	if err := s.Start(); err != nil {
		return err
	}
	if profile != "" {
		f, err := os.Create(profile)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	return serve(s.Addr())
}

// runRelay runs a relay that only copies.
func runRelay(upstream string, secure bool) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	if config, err := serverTLS(secure); err != nil {
		return err
	} else if config != nil {
		l = tls.NewListener(l, config)
	}
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				broker, err := net.Dial("tcp", upstream)
				if err != nil {
					client.Close()
					return
				}
				copyTo := func(dst, src net.Conn) {
					io.Copy(dst, src)
					dst.Close()
					src.Close()
				}
				go copyTo(client, broker)
				copyTo(broker, client)
			}()
		}
	}()
	return serve(l.Addr())
}

// serverTLS returns a configuration with a new certificate, or nil.
func serverTLS(secure bool) (*tls.Config, error) {
	if !secure {
		return nil, nil
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}}}, err
}

// serve prints the address, and then the memory in use for each line on standard input.
// For the line "usage" it prints the CPU time and the number of allocations instead.
func serve(at net.Addr) error {
	fmt.Println(at)
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		if lines.Text() == "collect" {
			debug.FreeOSMemory()
		}
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		if lines.Text() == "usage" {
			fmt.Println(cpuTime(), m.Mallocs)
			continue
		}
		fmt.Println(m.HeapInuse+m.StackInuse, resident())
	}
	return nil
}

// resident returns the resident memory of this process in bytes, or 0 if the system
// doesn't tell it.
func resident() (size int64) {
	b, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(b)) {
		if n, err := fmt.Sscanf(line, "VmRSS: %d kB", &size); n == 1 && err == nil {
			return size << 10
		}
	}
	return 0
}

// child is a running proxy or relay.
type child struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Scanner
	at  string
}

func start(role, upstream, profile string, secure bool, flags ...string) (*child, error) {
	cmd := exec.Command(os.Args[0], "-role", role, "-upstream", upstream, "-profile", profile, fmt.Sprintf("-tls=%v", secure))
	cmd.Args = append(cmd.Args, flags...)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	c := &child{cmd: cmd, in: in, out: bufio.NewScanner(out)}
	c.out.Scan()
	c.at = c.out.Text()
	return c, nil
}

// ask returns the two numbers that serve prints for a line.
func (c *child) ask(line string) (a, b int64) {
	fmt.Fprintln(c.in, line)
	c.out.Scan()
	fmt.Sscan(c.out.Text(), &a, &b)
	return a, b
}

// end stops the process.
func (c *child) end() {
	c.in.Close()
	c.cmd.Wait()
}
