//go:build linux

// The proxies, as processes.

package speed

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/sys/unix"

	"github.com/kafkawire/kafkawire/interop/certs"
)

// A program is HAProxy, or kafkawire from one checkout.
type program struct {
	name string
	dir  string // with the binaries; "" for HAProxy
}

// programs builds the proxies. It also returns HAProxy's version.
func (b *Benchmark) programs(ctx context.Context) (all []program, version string, err error) {
	run := func(name string, args ...string) string {
		if err != nil {
			return ""
		}
		c := exec.CommandContext(ctx, name, args...)
		out, failed := c.CombinedOutput()
		if failed != nil {
			err = fmt.Errorf("%s: %w\n%s", c, failed, out)
		}
		return strings.TrimSpace(string(out))
	}
	build := func(name, checkout string) program {
		dir := filepath.Join(b.Dir, "speed-"+name)
		run("go", "build", "-C", checkout, "-o", filepath.Join(dir, "kafkawire"), "./cmd/kafkawire")
		run("go", "build", "-C", checkout, "-o", filepath.Join(dir, "policies"), filepath.Join(b.Root, "interop/speed/policies/main.go"))
		return program{name, dir}
	}
	version = regexp.MustCompile(`\d[\d.]+`).FindString(run(haproxy(), "-v"))
	all = []program{build("kafkawire", b.Root), {name: "HAProxy"}}
	if b.Beside != "" {
		all = append(all, build(run("git", "-C", b.Beside, "rev-parse", "--short", "HEAD"), b.Beside))
	}
	return all, version, err
}

// haproxy returns the path of the command. Debian puts it outside of most users' PATH.
func haproxy() string {
	if path, err := exec.LookPath("haproxy"); err == nil {
		return path
	}
	return "/usr/sbin/haproxy"
}

// haproxyConfig tunes HAProxy for large frames, with large pipes and with larger buffers for TLS.
const haproxyConfig = `global
  maxconn 1100
  tune.bufsize %d
  tune.pipesize 1048576
listen kafka
  mode tcp
  timeout connect 1m
  timeout client 10m
  timeout server 10m
  bind %s
  server broker %s
`

// command returns the command line of a proxy, to run in the folder of the certificates.
func (b *Benchmark) command(p program, w row, listen string) ([]string, error) {
	advertised := listen // clients use only this address
	if w.tls {
		_, port, _ := net.SplitHostPort(listen)
		advertised = net.JoinHostPort(b.ServerName, port)
	}
	kafkawire := []string{filepath.Join(p.dir, "kafkawire"), "proxy", "-listen", listen, "-advertise", advertised, "-bootstrap"}
	switch {
	case p.dir == "":
		file, config := filepath.Join(b.Dir, "haproxy.cfg"), fmt.Sprintf(haproxyConfig, 16<<10, listen, b.Broker)
		if w.tls {
			const ssl = " ssl ciphersuites TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384" // in Go's order
			config = fmt.Sprintf(haproxyConfig, 64<<10, listen+ssl+" crt proxy.pem", b.TLSBroker+ssl+" ca-file ca.pem crt client.pem")
		}
		if !w.noSplice {
			config += "  option splice-request\n  option splice-response\n"
		}
		return []string{haproxy(), "-db", "-f", file}, os.WriteFile(file, []byte(config), 0o644)
	case w.policy != "" && w.tls:
		return []string{filepath.Join(p.dir, "policies"), "-tls", b.ServerName, w.policy, listen, b.TLSBroker}, nil
	case w.policy != "":
		return []string{filepath.Join(p.dir, "policies"), w.policy, listen, b.Broker}, nil
	case w.tls:
		return append(kafkawire, b.TLSBroker, "-sasl", "-tls-cert", "proxy.pem", "-tls-key", "proxy.pem",
			"-broker-ca", "ca.pem", "-broker-cert", "client.pem", "-broker-key", "client.pem"), nil
	}
	return append(kafkawire, b.Broker), nil
}

// A side is a running proxy with its client.
type side struct {
	program
	cmd            *exec.Cmd
	client         *kgo.Client // each of its seed brokers is a connection to the proxy
	produce, fetch costs
}

// start starts a proxy, and waits until the broker answers through it.
func (b *Benchmark) start(ctx context.Context, p program, w row, listen string) (*side, error) {
	args, err := b.command(p, w, listen)
	if err != nil {
		return nil, err
	}
	log, err := os.Create(filepath.Join(b.Dir, "speed-"+p.name+".log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	s := &side{program: p, cmd: exec.CommandContext(ctx, args[0], args[1:]...)}
	s.cmd.Dir, s.cmd.Stdout, s.cmd.Stderr = b.Certs, log, log
	if s.client, err = b.newClient(w, listen); err != nil {
		return nil, err
	}
	if err := s.cmd.Start(); err != nil {
		s.client.Close()
		return nil, err
	}
	if err := retry(ctx, func() error { return ping(ctx, s.client.SeedBrokers()[0]) }); err != nil {
		s.stop()
		return nil, fmt.Errorf("%w; see %s", err, log.Name())
	}
	return s, nil
}

func (b *Benchmark) newClient(w row, address string) (*kgo.Client, error) {
	dial := new(net.Dialer).DialContext
	options := []kgo.Opt{
		kgo.SeedBrokers(slices.Repeat([]string{address}, w.conns)...), kgo.DisableClientMetrics(),
		kgo.RequestTimeoutOverhead(time.Minute), kgo.ConnIdleTimeout(10 * time.Minute),
	}
	if w.byName {
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(kmsg.Produce.Int16(), 12)
		options = append(options, kgo.MaxVersions(versions))
	}
	if w.tls {
		config, err := certs.Config(b.Certs, "client")
		if err != nil {
			return nil, err
		}
		config.ServerName = b.ServerName
		dial, options = (&tls.Dialer{Config: config}).DialContext, append(options, kgo.SASL(b.Login))
	}
	return kgo.NewClient(append(options, kgo.Dialer(dial))...)
}

func (s *side) stop() {
	s.client.Close()
	s.cmd.Process.Kill()
	s.cmd.Wait()
}

// cpu returns the user and system time of the proxy.
func (s *side) cpu() (time.Duration, error) {
	var t unix.Timespec
	err := unix.ClockGettime(int32(^s.cmd.Process.Pid<<3|2), &t) // the id that clock_getcpuclockid returns
	return time.Duration(t.Nano()), err
}

// peakResident returns the most resident memory that the proxy has had, in KiB.
func (s *side) peakResident() (size int, err error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.cmd.Process.Pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscan(rest, &size)
	return size, err
}
