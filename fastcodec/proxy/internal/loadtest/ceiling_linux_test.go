package loadtest

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/client/scram"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func (p *process) wantNewClientServed(t *testing.T) {
	t.Helper()
	if _, err := ask(must(p.connect(t, new(net.Dialer))), beat); err != nil {
		t.Error("a new client isn't served:", err)
	}
}

func (p *process) wantLogged(t *testing.T, text string) {
	t.Helper()
	if !strings.Contains(p.logged(), text) {
		t.Errorf("the log lacks %q", text)
	}
}

// stalledBothWays returns the requests of a client whose responses fill its socket, and half of another request.
func stalledBothWays() []byte { return append(bytes.Repeat(fetchOf(1), 3), unfinished(16_000)...) }

func TestGuardedServerStaysBelowTheCeiling(t *testing.T) {
	testenv.Load(t)
	for _, test := range []struct {
		name   string
		floods []flood
	}{
		{"a million new topics", []flood{{32, newTopics(1_000_000)}}},
		{"90,000 new topics", []flood{{200, newTopics(90_000)}}},
		{"unread refusals", []flood{{1500, deniedGroups(25_000)}}},
		{"share sessions", []flood{{600, shareSession(99_000)}}},
		{"denied topics", []flood{{150, deniedTopics(100_000)}}},
		{"subscriptions", []flood{{60, frozen(subscription(1_300_000))}}},
		{"long names", []flood{{9000, longNames()}}},
		{"stalled both ways", []flood{{8800, stalledBothWays()}, {200, deniedGroups(200_000)}}},
		{"eight kinds", []flood{
			{3000, unfinished(64_000)}, {3000, stalledBothWays()}, {1500, longNames()}, {1000, deniedGroups(25_000)},
			{300, shareSession(99_000)}, {100, newTopics(90_000)}, {80, deniedTopics(100_000)}, {20, frozen(subscription(1_300_000))},
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			p := startGuarded(t, setup{})
			p.send(t, test.floods...)
			p.wantBounded(t)
			p.wantNewClientServed(t)
		})
	}
}

func TestFullQueuesStayBelowTheCeiling(t *testing.T) {
	testenv.Load(t)
	p := startCommand(t, setup{})
	p.send(t, flood{4000, unanswered(8200)})
	p.wantBounded(t)
	p.wantNewClientServed(t)
	p.wantLogged(t, "waiting for memory")
	if strings.Contains(p.logged(), "connection failed") {
		t.Error("clients have lost their connections to a broker that stalls")
	}
}

func TestSilentClientsStayBelowTheCeiling(t *testing.T) {
	testenv.Load(t)
	p := startCommand(t, setup{})
	p.send(t, flood{17_000, []byte{0, 0}})
	p.wantBounded(t)
	if open := len(must(os.ReadDir(fmt.Sprintf("/proc/%d/fd", p.pid)))); open > 10_100 {
		t.Errorf("%d descriptors are open", open)
	}
	p.wantNewClientServed(t)
}

// unfinishedCertificate returns the hello of TLS 1.2, and size bytes of a longer certificate.
func unfinishedCertificate(size int) []byte {
	near, far := net.Pipe()
	defer far.Close()
	go tls.Client(near, &tls.Config{ServerName: "proxy", MaxVersion: tls.VersionTLS12}).Handshake()
	data := make([]byte, 4096)
	data = data[:must(far.Read(data))]
	const handshake, certificate = 22, 11
	for record := range slices.Chunk(append([]byte{certificate, 3, 0xff, 0}, make([]byte, size)...), 16<<10) {
		data = append(binary.BigEndian.AppendUint16(append(data, handshake, 3, 3), uint16(len(record))), record...)
	}
	return data
}

// Nobody needs a certificate to begin sending one. The smaller size is the largest that isn't counted.
func TestUnfinishedHandshakesStayBelowTheCeiling(t *testing.T) {
	testenv.Load(t)
	for _, size := range []int{250_000, 16_500} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			cert, file := certificateFile(t)
			p := startCommand(t, setup{}, "-tls-cert", file, "-tls-key", file, "-tls-client-ca", file)
			p.send(t, flood{10_000, unfinishedCertificate(size)})
			p.wantBounded(t)
			config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1", Certificates: []tls.Certificate{cert}}
			config.RootCAs.AddCert(cert.Leaf)
			if _, err := ask(tls.Client(must(dial(t, new(net.Dialer), p.address)), config), beat); err != nil {
				t.Error("a new client isn't served:", err)
			}
		})
	}
}

func TestLargeOrdinaryRequestsPass(t *testing.T) {
	testenv.Load(t)
	p := startGuarded(t, setup{})
	c := must(dial(t, new(net.Dialer), p.address))
	for name, frame := range map[string][]byte{
		"Produce of 99 MiB":           produceOf(99 << 20),
		"Fetch of 50,000 partitions":  fetchOf(50_000),
		"Metadata for 100,000 topics": newTopics(100_000),
	} {
		if _, err := ask(c, frame); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	p.wantBounded(t)
}

func TestManyOrdinaryClientsStay(t *testing.T) {
	testenv.Load(t)
	p := startGuarded(t, setup{})
	p.serve(t, 5000, 1, asks(beat, beat))
	if p.wantBounded(t); p.measure() > 200 {
		t.Error("an idle client takes over 40 KiB")
	}
}

// 9,000 ordinary clients produce and fetch once, and stay. Then 700 others send costly requests, and read nothing.
func TestClientsWithTLSStayBelowTheCeiling(t *testing.T) {
	testenv.Load(t)
	for name, start := range map[string]func(*testing.T) *process{
		"guarded with a memory limit": func(t *testing.T) *process { return startGuarded(t, setup{TLS: true, memoryLimit: "1800MiB"}) },
		"guarded without one":         func(t *testing.T) *process { return startGuarded(t, setup{TLS: true, ceiling: ceilingWithTLS}) },
		"command": func(t *testing.T) *process {
			_, file := certificateFile(t)
			return startCommand(t, setup{TLS: true}, "-tls-cert", file, "-tls-key", file, "-broker-ca", file)
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := start(t)
			p.serve(t, 9000, 50, asks(produceOf(60_000), fetchOf(1)))
			t.Logf("%d MiB after the ordinary clients", p.measure())
			p.send(t, flood{300, deniedGroups(25_000)}, flood{200, shareSession(99_000)}, flood{100, newTopics(90_000)},
				flood{80, deniedTopics(100_000)}, flood{20, frozen(subscription(1_300_000))})
			p.wantBounded(t)
			p.wantNewClientServed(t)
		})
	}
}

func TestStormOfLoginsSucceeds(t *testing.T) {
	testenv.Load(t)
	p := startGuarded(t, setup{TLS: true, Login: true})
	p.serve(t, 3000, 3000, func(c net.Conn) error {
		_, err := client.New(t.Context(), c, client.Options{SASL: scram.SHA256("user", password), Timeout: -1})
		return err
	})
	p.wantBounded(t)
}

// The batch has 240 MiB after decompression, which is within the default limit. In zstd it has 31 kB.
func TestMaskOfALargeBatchStaysBelowTheCeiling(t *testing.T) {
	testenv.Load(t)
	for _, test := range []struct {
		codec     records.Codec
		consumers int
		ceiling   int64
	}{{records.Zstd, 1, 700}, {records.Zstd, 8, ceiling}, {records.Gzip, 4, ceiling}, {records.LZ4, 4, ceiling}, {records.Snappy, 4, ceiling}} {
		t.Run(fmt.Sprint(test.codec, "/", test.consumers), func(t *testing.T) {
			batch := repetitiveBatch(test.codec, 240, 1<<20)
			p := startGuarded(t, setup{Mask: true, batch: batch, ceiling: test.ceiling})
			p.serve(t, test.consumers, test.consumers, func(c net.Conn) error {
				for range 8 / test.consumers {
					if size, err := ask(c, fetchOf(1)); err != nil || size < int64(len(batch)/4) {
						return fmt.Errorf("a response of %d bytes: %w", size, err)
					}
				}
				return nil
			})
			p.wantBounded(t)
		})
	}
}

// The proxy runs for a twenty-fifth of the time, so its record function takes seconds for each response.
func TestStarvedProxyEndsNoConnection(t *testing.T) {
	testenv.Load(t)
	p := startGuarded(t, setup{Mask: true, Held: 32 << 20, batch: repetitiveBatch(records.None, 60_000, 8)})
	var consumers []net.Conn
	p.serve(t, 60, 1, func(c net.Conn) error { // beforehand, since DialTimeout applies to a starved proxy too
		consumers = append(consumers, c)
		return asks(beat)(c)
	})
	var starving, fetching sync.WaitGroup
	t.Cleanup(starving.Wait)
	starving.Go(func() {
		for t.Context().Err() == nil {
			syscall.Kill(p.pid, syscall.SIGSTOP)
			time.Sleep(1500 * time.Millisecond)
			syscall.Kill(p.pid, syscall.SIGCONT)
			time.Sleep(60 * time.Millisecond)
		}
	})
	for _, c := range consumers {
		fetching.Go(func() {
			if _, err := ask(c, fetchOf(1)); err != nil {
				t.Error(err)
			}
		})
	}
	fetching.Wait()
}
