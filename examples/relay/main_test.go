package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// A rig has the ports of a relay in front of one broker.
type rig struct {
	*testing.T
	first, own int // the relay's first port, and its port for the broker
	broker     int
}

func address(port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// newRig finds free ports. The broker's node id follows from them.
func newRig(t *testing.T) *rig {
	r := &rig{T: t}
	var ports []int
	for range 3 {
		l := r.listen(0)
		defer l.Close()
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
	}
	slices.Sort(ports)
	r.first, r.own, r.broker = ports[0], ports[1], ports[2]
	return r
}

func (r *rig) listen(port int) net.Listener {
	l, err := net.Listen("tcp", address(port))
	if err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() { l.Close() })
	return l
}

// startBroker starts a broker that has three topics.
func (r *rig) startBroker() {
	b := brokertest.Broker{Answer: func(req brokertest.Request) fastcodec.Appender {
		var asked metadata.Request
		if err := asked.Parse(req.Body, req.Version()); err != nil {
			return nil
		}
		d := metadata.NewResponseData()
		d.Brokers = []metadata.ResponseBrokerData{{NodeID: int32(r.own - r.first - 1), Host: []byte(host), Port: int32(r.broker)}}
		for i, topic := range []string{"shop.orders", "shop.ledger", "other.orders"} {
			listed := asked.Topics().Len() == 0
			for t := range asked.Topics().All() {
				listed = listed || string(t.Topic()) == topic
			}
			if listed {
				d.AddPartition([]byte(topic), fastcodec.UUID{Hi: 1, Lo: uint64(i)}, 0)
			}
		}
		return &d
	}}
	l := r.listen(r.broker)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go b.Serve(conn)
		}
	}()
}

func (r *rig) run(ctx context.Context) error {
	relay := relay{first: r.first, brokers: map[int]string{}}
	return relay.run(ctx, address(r.broker), policy("shop.", "ledger"))
}

// startRelay starts a relay. stop returns once its ports are closed.
func (r *rig) startRelay() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := r.run(ctx); err != nil {
			r.Error(err)
		}
	}()
	stop = func() {
		cancel()
		<-done
		r.await("the ports close", func() bool { return !accepts(r.first) && !accepts(r.own) })
	}
	r.Cleanup(stop)
	r.await("the first port opens", func() bool { return accepts(r.first) })
	return stop
}

func accepts(port int) bool {
	conn, err := net.Dial("tcp", address(port))
	if err == nil {
		conn.Close()
	}
	return err == nil
}

func (r *rig) await(what string, happened func() bool) {
	r.Helper()
	for end := time.Now().Add(30 * time.Second); !happened(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			r.Fatalf("timed out waiting until %s", what)
		}
	}
}

// ask sends Metadata to a port, and returns the error code of each topic.
func (r *rig) ask(port int, topics ...string) (map[string]fastcodec.ErrorCode, error) {
	c, err := client.Dial(r.Context(), address(port), client.Options{})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	req := metadata.NewRequestData()
	req.Topics = nil
	for _, topic := range topics {
		req.Topics = append(req.Topics, metadata.RequestTopicData{Topic: []byte(topic)})
	}
	var resp metadata.Response
	if err := c.Do(r.Context(), &req, &resp); err != nil {
		return nil, err
	}
	if b := resp.Brokers().At(0); fmt.Sprintf("%s:%d", b.Host(), b.Port()) != address(r.own) {
		r.Errorf("the broker is shown at %s:%d, want %s", b.Host(), b.Port(), address(r.own))
	}
	codes := map[string]fastcodec.ErrorCode{}
	for t := range resp.Topics().All() {
		codes[string(t.Topic())] = t.ErrorCode()
	}
	return codes, nil
}

// awaitOwnPort waits until the broker answers at its own port. It sends nothing to the first port.
func (r *rig) awaitOwnPort() {
	r.Helper()
	r.await("the broker answers at its own port", func() bool {
		_, err := r.ask(r.own)
		return err == nil
	})
}

func TestOnlyTheDeniedTopicFails(t *testing.T) {
	r := newRig(t)
	r.startBroker()
	r.startRelay()
	want := map[string]fastcodec.ErrorCode{"orders": fastcodec.CodeNone, "ledger": fastcodec.CodeTopicAuthorizationFailed}
	if got, err := r.ask(r.first, "ledger", "orders"); !maps.Equal(got, want) {
		t.Errorf("two topics: got %v, %v; want %v", got, err, want)
	}
	delete(want, "ledger")
	if got, err := r.ask(r.first); !maps.Equal(got, want) {
		t.Errorf("all topics: got %v, %v; want %v", got, err, want)
	}
}

func TestStopClosesPortsAndConnections(t *testing.T) {
	r := newRig(t)
	r.startBroker()
	stop := r.startRelay()
	r.awaitOwnPort()
	conn, err := net.Dial("tcp", address(r.own))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := client.New(t.Context(), conn, client.Options{}); err != nil {
		t.Fatal(err)
	}
	stop()
	conn.SetReadDeadline(time.Now().Add(30 * time.Second))
	if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the connection is still open: %v", err)
	}
}

func TestClientsOfAnEarlierRunFindTheirPort(t *testing.T) {
	r := newRig(t)
	r.startBroker()
	for range 2 {
		stop := r.startRelay()
		r.awaitOwnPort()
		stop()
	}
}

func TestBrokerThatIsDownAtTheStartIsFoundLater(t *testing.T) {
	r := newRig(t)
	r.startRelay()
	if _, err := r.ask(r.first); err == nil {
		t.Fatal("an answer without a broker")
	}
	r.startBroker()
	r.awaitOwnPort()
}

func TestPortOfAnotherProgramIsNotShownAndIsOpenedOnceFree(t *testing.T) {
	r := newRig(t)
	r.startBroker()
	other := r.listen(r.own)
	r.startRelay()
	if _, err := r.ask(r.first); err == nil {
		t.Error("a client was sent to the other program")
	}
	other.Close()
	r.awaitOwnPort()
}

func TestFirstPortThatIsTakenIsAnError(t *testing.T) {
	r := newRig(t)
	r.listen(r.first)
	if err, ok := errors.AsType[*net.OpError](r.run(t.Context())); !ok || err.Op != "listen" {
		t.Errorf("got %v, want the error of Listen", err)
	}
}
