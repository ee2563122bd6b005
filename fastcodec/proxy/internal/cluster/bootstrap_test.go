package cluster

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// seeds are bootstrap brokers in memory. They also keep the log of their Cluster.
type seeds struct {
	cluster *Cluster

	mu           sync.Mutex
	frozen, down string   // addresses
	cutOff       bool     // all dials time out
	dialed       []string // since the last takeDialed
	log          strings.Builder
}

// startSeeds opens a Cluster in a bubble of synctest, and lets one second pass.
func startSeeds(t *testing.T, o Options) *seeds {
	s := new(seeds)
	o.Listen = "proxy:1"
	o.DialTimeout = cmp.Or(o.DialTimeout, 10*time.Second)
	o.DialFunc = s.dial
	o.Logger = slog.New(slog.NewTextHandler(s, nil))
	x, err := New(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	var work sync.WaitGroup
	if err := x.Open(&net.TCPAddr{Port: 1}, &work); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(work.Wait)
	s.cluster = x
	time.Sleep(time.Second)
	return s
}

func (s *seeds) dial(ctx context.Context, address string) (net.Conn, error) {
	for s.isCutOff() {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(time.Second): // as TCP repeats its SYN
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dialed = append(s.dialed, address)
	if address == s.down {
		return nil, errors.New("connection refused")
	}
	var answer fastcodec.Appender
	if address != s.frozen {
		answer = new(metadata.NewResponseData())
	}
	broker := brokertest.Broker{Answer: func(brokertest.Request) fastcodec.Appender { return answer }}
	conn, err := broker.Pipe(ctx, "", "")
	return connTo{conn, parseAddress(address).host}, err
}

func (s *seeds) setFaults(frozen, down string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.frozen = frozen
	s.down = down
}

func (s *seeds) setCutOff(cutOff bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cutOff = cutOff
}

func (s *seeds) isCutOff() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cutOff
}

func (s *seeds) takeDialed() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	dialed := s.dialed
	s.dialed = nil
	return dialed
}

func (s *seeds) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(line)
}

func (s *seeds) wantLogged(t *testing.T, text string, want int) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if got := strings.Count(s.log.String(), text); got != want {
		t.Errorf("the log has %q %d times, want %d", text, got, want)
	}
}

// clientsAt connects one new client per second for the duration d, and returns how many reach host.
func (s *seeds) clientsAt(t *testing.T, host string, d time.Duration) (n int) {
	t.Helper()
	for range d / time.Second {
		conn, _, err := s.cluster.Connect(t.Context(), new(Client), Question)
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
		if conn.(connTo).host == host {
			n++
		}
		time.Sleep(time.Second)
	}
	return n
}

func TestNewClientsAvoidAFrozenBootstrapBrokerUntilItRecovers(t *testing.T) {
	for _, host := range []string{"a", "b", "c"} {
		synctest.Test(t, func(t *testing.T) {
			s := startSeeds(t, Options{Bootstrap: []string{"a:1", "b:1", "c:1"}})
			s.setFaults(host+":1", "")
			time.Sleep(70 * time.Second)
			if n := s.clientsAt(t, host, 5*time.Minute); n > 0 {
				t.Errorf("%d clients reach the frozen broker %s", n, host)
			}
			s.wantLogged(t, "doesn't answer", 1)
			s.wantLogged(t, "answers again", 0)

			s.setFaults("", "")
			time.Sleep(20 * time.Second) // the open question times out, and the next one is answered
			if s.clientsAt(t, host, time.Minute) == 0 {
				t.Errorf("no client returns to %s", host)
			}
			s.wantLogged(t, "answers again", 1)
		})
	}
}

func TestAcceptedConnectionIsNoAnswerOfAFrozenBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSeeds(t, Options{Bootstrap: []string{"a:1", "b:1"}})
		s.setFaults("a:1", "")
		time.Sleep(70 * time.Second)
		s.setFaults("a:1", "b:1")
		if s.clientsAt(t, "a", time.Second) != 1 {
			t.Error("the frozen broker isn't tried as a last resort")
		}
		s.wantLogged(t, `doesn't answer" address=a:1`, 1)
		s.wantLogged(t, "answers again", 0)
	})
}

func TestClientsSpreadOutAfterANetworkOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSeeds(t, Options{Bootstrap: []string{"a:1", "b:1", "c:1"}})
		s.setCutOff(true)
		time.Sleep(95 * time.Second) // it ends between two questions
		s.setCutOff(false)
		s.wantLogged(t, "bootstrap address doesn't answer", 0)
		time.Sleep(10 * time.Second)
		reached := map[string]bool{}
		for range 100 {
			conn, _, err := s.cluster.Connect(t.Context(), new(Client), Question)
			if err != nil {
				t.Fatal(err)
			}
			conn.Close()
			reached[conn.(connTo).host] = true
		}
		if len(reached) < 2 { // a round of discovery that the repair interrupts can mark some addresses
			t.Errorf("all clients reach %v", reached)
		}
	})
}

func TestAddressThatAcceptsAgainGetsClientsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSeeds(t, Options{SASL: true, Bootstrap: []string{"a:1", "b:1"}})
		s.setFaults("", "a:1")
		s.clientsAt(t, "b", 40*time.Second)
		s.wantLogged(t, `doesn't answer" address=a:1`, 1)
		s.setFaults("", "b:1") // a rolling restart
		if n := s.clientsAt(t, "a", time.Second); n != 1 {
			t.Error("the client doesn't reach a")
		}
		s.wantLogged(t, `answers again" address=a:1`, 1)
	})
}

// A broker that refuses connections costs a client nothing, so the watcher needn't tell.
func TestWatcherMarksOnlyAFrozenAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSeeds(t, Options{Bootstrap: []string{"a:1", "b:1"}})
		s.takeDialed()
		s.setFaults("", "a:1")
		time.Sleep(40 * time.Second) // before the next discovery
		if got := s.takeDialed(); !slices.Equal(got, []string{"a:1"}) {
			t.Errorf("dialed %q, want a:1 once", got)
		}
		s.wantLogged(t, "doesn't answer", 0)
	})
}

func TestFrozenBrokerIsAskedAtMostSixTimesPerMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSeeds(t, Options{Bootstrap: []string{"a:1", "b:1"}, DialTimeout: 200 * time.Millisecond})
		s.setFaults("a:1", "")
		time.Sleep(2 * time.Minute)
		s.takeDialed()
		time.Sleep(10 * time.Minute)
		if n := len(slices.DeleteFunc(s.takeDialed(), func(a string) bool { return a != "a:1" })); n < 10 || n > 61 {
			t.Errorf("%d questions in ten minutes", n)
		}
	})
}

func TestBootstrapAddressesAreAskedInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSeeds(t, Options{Bootstrap: []string{"a:1", "b:1", "c:1", "d:1"}})
		s.takeDialed()
		for _, want := range []string{"a:1", "b:1", "c:1"} { // the last turn coincides with discovery
			time.Sleep(15 * time.Second)
			if got := s.takeDialed(); !slices.Equal(got, []string{want}) {
				t.Errorf("dialed %q, want only %s", got, want)
			}
		}
	})
}

func TestBootstrapIsNotWatchedWithSASLOrOneAddress(t *testing.T) {
	for name, test := range map[string]struct {
		options Options
		dials   int // of discovery, at the start and after a minute
	}{
		"SASL":        {Options{SASL: true, Bootstrap: []string{"a:1", "b:1"}}, 0},
		"one address": {Options{Bootstrap: []string{"a:1"}}, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := startSeeds(t, test.options)
			time.Sleep(time.Minute)
			if got := s.takeDialed(); len(got) != test.dials {
				t.Errorf("%s: dialed %q, want %d dials", name, got, test.dials)
			}
		})
	}
}
