// The programs that the parts "names" and "restarts" put before brokers, and restart.

package main

import (
	"crypto/tls"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A way is a kind of program that forwards to brokers.
type way string

const (
	byLink      way = "link"      // the command sidecar, with a relay.Link
	byServeConn way = "serveconn" // the command sidecar, with ServeConn
	byCommand   way = "proxy"     // kafkawire proxy
)

// A forwarder is such a program before one broker.
type forwarder struct {
	address string // for clients
	command []string
	log     string // the file with the output of the last run
	running *process
}

// newForwarder returns a forwarder to the broker with the id node, at the address broker. It listens at the port base+node.
// version is that of TLS towards clients, or 0.
func (x *interop) newForwarder(w way, version uint16, base, node int, broker string) *forwarder {
	f := &forwarder{address: fmt.Sprintf("%s:%d", clientHost, base+node)}
	if w == byCommand {
		f.command = []string{filepath.Join(x.dir, "kafkawire"), "proxy", "-listen", f.address, "-bootstrap", broker,
			"-ports", fmt.Sprintf("%d-%d", base+node+1, base+9)}
		if version != 0 {
			file := filepath.Join(x.certs, "local.pem")
			f.command = append(f.command, "-tls-cert", file, "-tls-key", file)
		}
		return f
	}
	f.command = []string{filepath.Join(x.dir, "sidecar"), "-broker", broker, "-base", fmt.Sprint(base), "-node", fmt.Sprint(node),
		fmt.Sprint("-serveconn=", w == byServeConn)}
	if version != 0 {
		f.command = append(f.command, "-tls", tls.VersionName(version), "-certs", x.certs)
	}
	return f
}

// start starts a run, whose output goes to the end of the file log.
func (f *forwarder) start(log string) (err error) {
	f.log = log
	f.running, err = launch(exec.Command(f.command[0], f.command[1:]...), log)
	return err
}

// stop sends SIGTERM, and returns how long the program took to exit. It fails unless the exit status is 0.
func (f *forwarder) stop() (time.Duration, error) {
	begun := time.Now()
	f.running.end(40 * time.Second)
	if state := f.running.cmd.ProcessState; !state.Success() {
		return time.Since(begun), fmt.Errorf("no clean stop: %v", state)
	}
	return time.Since(begun), nil
}

// logged returns the last lines of the log, without a sidecar's counts.
func (f *forwarder) logged() string {
	lines := slices.DeleteFunc(strings.Split(tail(f.log, 1<<20), "\n"), isCount)
	return strings.Join(lines[max(0, len(lines)-20):], "\n")
}

func isCount(line string) bool { return strings.HasPrefix(line, "count ") }

// kill ends the program at once, if it runs.
func (f *forwarder) kill() {
	if f.running != nil {
		f.running.end(0)
	}
}
