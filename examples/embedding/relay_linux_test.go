package embedding

import (
	"context"
	"fmt"
	"log"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// A textSignal is a log that signals each line with its text.
type textSignal struct {
	text string
	seen chan struct{}
}

func (s textSignal) Write(line []byte) (int, error) {
	if strings.Contains(string(line), s.text) {
		select {
		case s.seen <- struct{}{}:
		default:
		}
	}
	return len(line), nil
}

func TestRelayOutlastsALackOfFileDescriptors(t *testing.T) {
	config, port := brokertest.TLS(t), brokertest.ReservePort(t)
	id, address := int32(port-19092), fmt.Sprint("127.0.0.1:", port)
	broker := must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	defer broker.Close()
	end := time.Now().Add(time.Minute)
	broker.SetDeadline(end)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- Relay(ctx, "127.0.0.1", map[int32]string{id: broker.Addr().String()}, config, config) }()
	first, err := net.Dial("tcp", address)
	for err != nil && time.Now().Before(end) { // until Relay listens
		time.Sleep(10 * time.Millisecond)
		first, err = net.Dial("tcp", address)
	}
	check(err)
	defer first.Close()
	defer must(broker.Accept()).Close()

	lack := textSignal{"too many open files", make(chan struct{}, 1)}
	defer log.SetOutput(log.Writer())
	log.SetOutput(lack)
	client := must(syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0))
	defer syscall.Close(client)
	var limit syscall.Rlimit
	check(syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	defer syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)
	check(syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}))
	syscall.Connect(client, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}) // after EINTR, the kernel goes on
	select {
	case <-lack.seen:
	case err := <-ended:
		t.Fatal("Relay has returned:", err)
	case <-time.After(time.Until(end)):
		t.Fatal("nothing is logged")
	}
	check(syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
	second, err := broker.Accept()
	if err != nil {
		t.Fatal("the waiting client isn't served:", err)
	}
	second.Close()
}
