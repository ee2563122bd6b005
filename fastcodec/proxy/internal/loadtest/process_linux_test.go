// The proxies under load, each in a process that is killed at the ceiling.

package loadtest

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/login"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// ceiling is the resident size, in MiB, that a proxy with default settings must stay below.
const ceiling = 2048

// ceilingWithTLS is like ceiling, with TLS on both sides and without a memory limit.
const ceilingWithTLS = 3584

const prefix = "0123456789abcdef0123456789abcdef0123."

// A setup says how a guarded Server differs from the usual one.
type setup struct {
	Broker string // its address; startGuarded sets it
	TLS    bool   // on both sides
	Login  bool   // by SCRAM-SHA-256, with any name and the password
	Mask   bool   // it replaces the keys of fetched records
	Held   int    // if it isn't the default

	memoryLimit string // GOMEMLIMIT
	ceiling     int64  // in MiB, if it isn't the usual one
	batch       []byte // that the broker has, if it isn't the usual one
}

const password = "secret"

// setupVariable names the variable that makes the test binary a guarded Server, with the setup in its JSON.
const setupVariable = "KAFKAWIRE_GUARDED"

func TestMain(m *testing.M) {
	if text := os.Getenv(setupVariable); text != "" {
		var s setup
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			log.Fatal(err)
		}
		serveGuarded(s)
	}
	os.Exit(m.Run())
}

// serveGuarded runs a Server with Permit and a prefix until it is killed.
func serveGuarded(s setup) {
	names := rewrite.Prefix(prefix)
	o := proxy.ServerOptions{Listen: "127.0.0.1:0", Bootstrap: []string{s.Broker}}
	o.Edits, o.Handler = rewrite.Edits{Topics: names, Groups: names, Transactions: names}, proxy.Permit(allows)
	o.Limits.Held = s.Held
	if s.TLS {
		o.TLS, o.DialFunc = serverTLS(), (&tls.Dialer{Config: clientTLS}).DialContext
	}
	if s.Login {
		stored := must(login.DeriveCredentials("SCRAM-SHA-256", password))
		find := func(*proxy.Session, string) (login.Credentials, error) { return stored, nil }
		o.Handler = proxy.Chain(must(login.New(login.Options{SCRAMSHA256: find, Lifetime: login.Forever})), o.Handler)
	}
	if s.Mask {
		o.Edits.Records.Response = func(rewrite.Topic) func(records.Record, *records.Edit) {
			return func(_ records.Record, e *records.Edit) { e.ReplaceKey([]byte("****")) }
		}
	}
	if err := must(proxy.NewServer(o)).Start(); err != nil {
		log.Fatal(err)
	}
	select {}
}

// allows denies the cluster, the creation of topics, and names that are empty or begin with "!".
func allows(_ *proxy.Session, a layout.Action) bool {
	if a.Resource == fastcodec.ACLResourceCluster || a.Operation == fastcodec.ACLOperationCreate {
		return false
	}
	return a.Name == nil || len(a.Name) > 0 && a.Name[0] != '!'
}

// A process is a proxy before a mock broker.
type process struct {
	address string
	setup   setup
	pid     int
	peak    atomic.Int64 // resident size in MiB
	ended   atomic.Bool

	mu  sync.Mutex
	log strings.Builder
}

func startGuarded(t *testing.T, s setup) *process {
	s.Broker = startBroker(t, s)
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), setupVariable+"="+string(must(json.Marshal(s))))
	return start(t, cmd, s)
}

// startCommand starts the command. Of the setup, only the broker's part applies.
func startCommand(t *testing.T, s setup, flags ...string) *process {
	testenv.NeedGo(t)
	path := filepath.Join(t.TempDir(), "kafkawire")
	if out, err := exec.Command("go", "build", "-o", path, "github.com/kafkawire/kafkawire/cmd/kafkawire").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return start(t, exec.Command(path, append([]string{"proxy", "-listen", "127.0.0.1:0", "-bootstrap", startBroker(t, s)}, flags...)...), s)
}

var listening = regexp.MustCompile(`listening address=(\S+)`)

// start returns when the process listens.
func start(t *testing.T, cmd *exec.Cmd, s setup) *process {
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil || files.Cur < 19_000 {
		t.Fatalf("the limit on descriptors is %d, want 20,000: %v", files.Cur, err)
	}
	cmd.Env = append(cmd.Environ(), "GOGC=", "GOMEMLIMIT="+s.memoryLimit)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	stderr := must(cmd.StderrPipe())
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s.ceiling = cmp.Or(s.ceiling, ceiling)
	p := &process{pid: cmd.Process.Pid, setup: s}
	var running sync.WaitGroup
	t.Cleanup(func() {
		cmd.Process.Kill()
		running.Wait()
	})
	running.Go(func() {
		for lines := bufio.NewScanner(stderr); lines.Scan(); {
			p.mu.Lock()
			fmt.Fprintln(&p.log, lines.Text())
			p.mu.Unlock()
		}
		cmd.Wait()
		p.ended.Store(true)
	})
	running.Go(func() {
		for ; !p.ended.Load(); time.Sleep(10 * time.Millisecond) {
			if p.measure() > s.ceiling {
				cmd.Process.Kill()
			}
		}
	})
	for ; !p.ended.Load(); time.Sleep(10 * time.Millisecond) {
		if found := listening.FindStringSubmatch(p.logged()); found != nil {
			p.address = found[1]
			return p
		}
	}
	t.Fatal("the proxy doesn't start:", p.logged())
	return nil
}

func (p *process) logged() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log.String()
}

func (p *process) lastLogged() string {
	logged := p.logged()
	return logged[max(0, len(logged)-2000):]
}

// measure returns the peak resident size so far, in MiB.
func (p *process) measure() int64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.pid)) // it is gone once the process has ended
	if _, rest, ok := strings.Cut(string(status), "VmHWM:"); ok {
		var kB int64
		fmt.Sscan(rest, &kB)
		p.peak.Store(kB >> 10)
	}
	return p.peak.Load()
}

// ticks returns the processor time that the process has used, as text.
func (p *process) ticks() string {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.pid))
	if fields := strings.Fields(string(stat)); len(fields) > 14 {
		return fields[13] + " " + fields[14]
	}
	return ""
}

// settle waits until the process has stopped working, for at most 25 seconds.
func (p *process) settle() {
	was := ""
	for range 25 {
		now := p.ticks()
		if now == was {
			return
		}
		was = now
		time.Sleep(time.Second)
	}
}

// wantBounded waits for the end of a load, and checks the ceiling.
func (p *process) wantBounded(t *testing.T) {
	t.Helper()
	p.settle()
	t.Logf("peak %d MiB", p.measure())
	if p.ended.Load() {
		t.Fatalf("the proxy has ended at %d MiB, and the ceiling is %d; its log ends with\n%s", p.measure(), p.setup.ceiling, p.lastLogged())
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
