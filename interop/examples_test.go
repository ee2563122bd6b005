// The programs in examples, with a real client.

package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gopacket/gopacket"
	"github.com/gopacket/gopacket/layers"
	"github.com/gopacket/gopacket/pcapgo"
	"github.com/twmb/franz-go/pkg/kgo"
)

// example builds and starts an example. It listens at the address, which its option
// -listen gets.
func example(t *testing.T, name string, args ...string) (address string) {
	t.Helper()
	return exampleWithOutput(t, t.Output(), name, args...)
}

// exampleWithOutput is like example, and sends the program's standard output to stdout.
func exampleWithOutput(t *testing.T, stdout io.Writer, name string, args ...string) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address = l.Addr().String()
	l.Close()
	program := filepath.Join(t.TempDir(), name)
	build := exec.Command("go", "build", "-o", program, "./examples/"+name)
	build.Dir = ".."
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	run := exec.Command(program, append([]string{"-listen", address}, args...)...)
	run.Stdout, run.Stderr = stdout, t.Output()
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		run.Process.Kill()
		run.Wait()
	})
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		if c, err := net.Dial("tcp", address); err == nil {
			c.Close()
			return address
		}
		if time.Now().After(end) {
			t.Fatalf("%s doesn't listen at %s", name, address)
		}
	}
}

// TestMockBroker: a client produces 10,000 records and reads them in a group, twice: the
// second member begins where the first has ended.
func TestMockBroker(t *testing.T) {
	const count = 10_000
	address := example(t, "mockbroker")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for round := range 2 {
		c, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic("events"), kgo.ConsumeTopics("events"), kgo.ConsumerGroup("readers"))
		if err != nil {
			t.Fatal(err)
		}
		for i := range count {
			c.Produce(ctx, kgo.StringRecord(fmt.Sprint(round*count+i)), func(_ *kgo.Record, err error) {
				if err != nil {
					t.Error(err)
				}
			})
		}
		if err := c.Flush(ctx); err != nil {
			t.Fatal(err)
		}
		next := round * count
		for next < (round+1)*count {
			fetches := c.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				t.Fatalf("after %d records: %v", next, err)
			}
			fetches.EachRecord(func(r *kgo.Record) {
				if string(r.Value) != fmt.Sprint(next) || r.Offset != int64(next) {
					t.Fatalf("record %d is %q at offset %d", next, r.Value, r.Offset)
				}
				next++
			})
		}
		if err := c.CommitUncommittedOffsets(ctx); err != nil {
			t.Error(err)
		}
		c.Close()
	}
}

// TestAuditor: it counts what a client has produced and consumed, from the client's packets.
func TestAuditor(t *testing.T) {
	const count = 1000
	address := example(t, "mockbroker")
	file, err := os.Create(filepath.Join(t.TempDir(), "traffic.pcap"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	packets := &packets{w: pcapgo.NewWriter(file)}
	packets.w.WriteFileHeader(1<<16, layers.LinkTypeRaw)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic("events"), kgo.ConsumeTopics("events"), kgo.ClientID("shop"), kgo.Dialer(packets.dial))
	if err != nil {
		t.Fatal(err)
	}
	for range count {
		c.Produce(ctx, kgo.StringRecord("value"), nil)
	}
	if err := c.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	for n := 0; n < count; {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		n += fetches.NumRecords()
	}
	c.Close()
	_, port, _ := net.SplitHostPort(address)
	run := exec.Command("go", "run", "./examples/auditor", "-port", port, file.Name())
	run.Dir = ".."
	out, err := run.CombinedOutput()
	t.Logf("it prints:\n%s", out)
	text := strings.Join(strings.Fields(string(out)), " ")
	if err != nil || !strings.Contains(text, `"shop" consumes events 1000 records`) || !strings.Contains(text, `"shop" produces events 1000 records`) {
		t.Errorf("%v\n%s", err, out)
	}
}

// packets writes what connections send and receive as packets.
type packets struct {
	mu sync.Mutex
	w  *pcapgo.Writer
}

// sniffed is a connection whose bytes are written as packets.
type sniffed struct {
	net.Conn
	*packets
	client, broker layers.TCPPort
	sent, received uint32
}

func (p *packets) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &sniffed{Conn: c, packets: p, client: layers.TCPPort(c.LocalAddr().(*net.TCPAddr).Port), broker: layers.TCPPort(c.RemoteAddr().(*net.TCPAddr).Port)}, nil
}

func (s *sniffed) Write(b []byte) (int, error) {
	s.packet(b, s.client, s.broker, &s.sent, s.received)
	return s.Conn.Write(b)
}

func (s *sniffed) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	s.packet(b[:n], s.broker, s.client, &s.received, s.sent)
	return n, err
}

// packet writes segments of one side.
func (s *sniffed) packet(b []byte, from, to layers.TCPPort, sequence *uint32, acknowledged uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for part := range slices.Chunk(b, 1400) {
		ip := &layers.IPv4{Version: 4, TTL: 64, Protocol: layers.IPProtocolTCP, SrcIP: net.IPv4(127, 0, 0, 1), DstIP: net.IPv4(127, 0, 0, 1)}
		tcp := &layers.TCP{SrcPort: from, DstPort: to, Seq: *sequence, Ack: acknowledged, ACK: true, PSH: true, Window: 1 << 15}
		tcp.SetNetworkLayerForChecksum(ip)
		packet := gopacket.NewSerializeBuffer()
		gopacket.SerializeLayers(packet, gopacket.SerializeOptions{FixLengths: true, ComputeChecksums: true}, ip, tcp, gopacket.Payload(part))
		s.w.WritePacket(gopacket.CaptureInfo{Timestamp: time.Now(), CaptureLength: len(packet.Bytes()), Length: len(packet.Bytes())}, packet.Bytes())
		*sequence += uint32(len(part))
	}
}
