package relay_test

import (
	"io"
	"net"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/relay"
)

const peersVariable = "KAFKAWIRE_TEST_PEERS"

// computingRelay runs two Links, each between two connections to peers. OnRequest computes for the
// correlation id 1 until the other Link has got the id 2.
func computingRelay(peers string) {
	var served atomic.Bool
	onRequest := func(r *relay.Request[int]) error {
		switch r.Header().CorrelationID() {
		case 1:
			for !served.Swap(false) {
			}
		case 2:
			served.Store(true)
		}
		return nil
	}
	ended := make(chan error)
	for range 2 {
		client, broker := must(net.Dial("tcp", peers)), must(net.Dial("tcp", peers))
		go func() { ended <- (&relay.Link[int]{OnRequest: onRequest}).Run(client, broker) }()
	}
	<-ended
}

// The relay needs a process of its own, since the system calls of its peers would wake the runtime's monitor.
func TestFunctionThatComputesStarvesNobody(t *testing.T) {
	if peers := os.Getenv(peersVariable); peers != "" {
		computingRelay(peers)
		return
	}
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	cmd := exec.Command(must(os.Executable()), "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), peersVariable+"="+l.Addr().String(), "GOMAXPROCS=1")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	accept := func() net.Conn {
		conn := must(l.Accept())
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	client, broker, otherClient, otherBroker := accept(), accept(), accept(), accept()
	for _, idle := range []time.Duration{200 * time.Millisecond, 50 * time.Millisecond, time.Millisecond} {
		otherBroker.SetReadDeadline(time.Now().Add(30 * time.Second)) // the monitor wakes by itself after a minute
		transfer(t, otherClient, otherBroker, acks0, acks0)
		time.Sleep(idle)
		io.WriteString(client, question(1, 1))
		time.Sleep(50 * time.Millisecond)
		transfer(t, otherClient, otherBroker, question(2, 1), question(2, 1))
		expect(t, broker, question(1, 1))
	}
}

// If the alarm's timer belonged to the first bubble, its use elsewhere would end the process.
func TestSocketsWorkInAndOutsideBubbles(t *testing.T) {
	exchange := func(t *testing.T) {
		client, toClient := sockets(t)
		broker, toBroker := sockets(t)
		runBetween(t, new(relay.Link[int]), toClient, toBroker)
		transfer(t, client, broker, describe, describe)
	}
	synctest.Test(t, exchange)
	exchange(t)
}
