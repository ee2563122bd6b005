package main

import (
	"context"
	"errors"
	"maps"
	"math"
	"net"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/incrementalalterconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// A rig has the ports of a relay in front of one broker.
type rig struct {
	*testing.T
	first, own int // the relay's first port, and its port for the broker
	broker     int
	before     string                                        // precedes the broker's address in the list of bootstrap addresses
	spare      int                                           // a free port above those
	listed     atomic.Pointer[[]metadata.ResponseBrokerData] // in Metadata responses
	options    proxy.Options
}

// node returns the broker at a real port that the relay gives its own port.
func (r *rig) node(own, real int) metadata.ResponseBrokerData {
	return metadata.ResponseBrokerData{NodeID: int32(own - r.first - 1), Host: []byte(host), Port: int32(real)}
}

func (r *rig) list(brokers ...metadata.ResponseBrokerData) { r.listed.Store(&brokers) }

func address(port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// newRig reserves ports. The broker's node id follows from them.
func newRig(t *testing.T) *rig {
	o, err := policy("shop", "ledger")
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{T: t, options: o}
	var ports []int
	for range 4 {
		ports = append(ports, brokertest.ReservePort(t))
	}
	slices.Sort(ports)
	r.first, r.own, r.broker, r.spare = ports[0], ports[1], ports[2], ports[3]
	r.list(r.node(r.own, r.broker))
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

// startBroker starts a broker that has four topics, and accepts any change of a config. Its cluster id is its address.
func (r *rig) startBroker(port int) {
	b := brokertest.Broker{Answer: func(req brokertest.Request) fastcodec.Appender {
		if req.Key() == fastcodec.DescribeQuorum {
			listeners := []describequorum.ResponseListenerData{{Name: []byte("C"), Host: []byte("controller"), Port: 9093}}
			return &describequorum.ResponseData{Nodes: []describequorum.ResponseNodeData{{NodeID: r.node(r.own, 0).NodeID, Listeners: listeners}}}
		}
		if req.Key() == fastcodec.IncrementalAlterConfigs {
			return &incrementalalterconfigs.ResponseData{Responses: []incrementalalterconfigs.ResponseResponseData{
				{ResourceType: fastcodec.ConfigResourceGroup, ResourceName: []byte("shop.jobs")},
			}}
		}
		var asked metadata.Request
		if err := asked.Parse(req.Body, req.Version()); err != nil {
			return nil
		}
		d := metadata.NewResponseData()
		d.Brokers, d.ClusterID = *r.listed.Load(), []byte(address(port))
		for i, topic := range []string{"shop.orders", "shop.ledger", "shop.dlq.jobs", "other.orders"} {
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
	l := r.listen(port)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go b.Serve(conn)
		}
	}()
}

func (r *rig) run(ctx context.Context) error {
	return run(ctx, r.first, r.before+address(r.broker), r.options)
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

// describe sends Metadata to a port.
func (r *rig) describe(port int, topics ...string) (*metadata.Response, error) {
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
	resp := new(metadata.Response)
	return resp, c.Do(r.Context(), &req, resp)
}

// ask sends Metadata to a port, and returns the error code of each topic.
func (r *rig) ask(port int, topics ...string) (map[string]fastcodec.ErrorCode, error) {
	resp, err := r.describe(port, topics...)
	if err != nil {
		return nil, err
	}
	codes := map[string]fastcodec.ErrorCode{}
	for t := range resp.Topics().All() {
		codes[string(t.Topic())] = t.ErrorCode()
	}
	return codes, nil
}

// wantPorts checks the ports at which the first port shows the brokers.
func (r *rig) wantPorts(want ...int) {
	r.Helper()
	resp, err := r.describe(r.first)
	if err != nil {
		r.Fatal(err)
	}
	var got []int
	for b := range resp.Brokers().All() {
		got = append(got, int(b.Port()))
	}
	if !slices.Equal(got, want) {
		r.Errorf("the brokers are shown at the ports %v, want %v", got, want)
	}
}

// wantBroker checks which broker answers at a port of the relay.
func (r *rig) wantBroker(port, broker int) {
	r.Helper()
	resp, err := r.describe(port)
	if err != nil {
		r.Fatal(err)
	}
	if got := string(resp.ClusterID()); got != address(broker) {
		r.Errorf("port %d leads to %s, want %s", port, got, address(broker))
	}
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
	r.startBroker(r.broker)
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

func TestDeadLettersRevealNoRecordOfTheDeniedTopic(t *testing.T) {
	r := newRig(t)
	r.startBroker(r.broker)
	r.startRelay()
	if got, err := r.ask(r.first, "dlq.jobs"); got["dlq.jobs"] != fastcodec.CodeTopicAuthorizationFailed {
		t.Errorf("a dead-letter topic that was set at the brokers: got %v, %v", got, err)
	}
	c, err := client.Dial(t.Context(), address(r.first), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, tc := range []struct {
		config, value string
		want          fastcodec.ErrorCode
	}{
		{"errors.deadletterqueue.topic.name", "orders", fastcodec.CodeGroupAuthorizationFailed},
		{"errors.deadletterqueue.copy.record.enable", "true", fastcodec.CodeGroupAuthorizationFailed},
		{"share.auto.offset.reset", "earliest", fastcodec.CodeNone},
	} {
		req := incrementalalterconfigs.RequestData{Resources: []incrementalalterconfigs.RequestResourceData{{
			ResourceType: fastcodec.ConfigResourceGroup,
			ResourceName: []byte("jobs"),
			Configs:      []incrementalalterconfigs.RequestConfigData{{Name: []byte(tc.config), Value: []byte(tc.value)}},
		}}}
		var resp incrementalalterconfigs.Response
		if err := c.Do(t.Context(), &req, &resp); err != nil {
			t.Fatal(err)
		}
		if got := resp.Responses().At(0).ErrorCode(); got != tc.want {
			t.Errorf("%s: got %v, want %v", tc.config, got, tc.want)
		}
	}
}

func TestStopClosesPortsAndConnections(t *testing.T) {
	r := newRig(t)
	r.startBroker(r.broker)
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

func TestStopWaitsForARequestInFlight(t *testing.T) {
	r := newRig(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	broker := brokertest.Broker{Answer: func(req brokertest.Request) fastcodec.Appender {
		if req.Key() == fastcodec.Metadata {
			return new(metadata.ResponseData)
		}
		cancel()
		time.Sleep(50 * time.Millisecond)
		if len(ended) > 0 {
			t.Error("run has returned with a request in flight")
		}
		return new(produce.ResponseData)
	}}
	bootstrap := brokertest.Listen(t, broker.Serve)
	go func() { ended <- run(ctx, r.first, bootstrap, r.options) }()
	r.await("the first port opens", func() bool { return accepts(r.first) })
	c, err := client.Dial(t.Context(), address(r.first), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	err = c.DoVersion(t.Context(), 9, &produce.RequestData{Acks: 1}, new(produce.Response))
	c.Close()
	if err := errors.Join(err, <-ended); err != nil {
		t.Error(err)
	}
}

func TestRelayOutlastsAFailedAccept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		brokertest.CheckAcceptLoop(t, func(l net.Listener) { serve(t.Context(), nil, l, nil) })
	})
}

func TestClientsOfAnEarlierRunFindTheirPort(t *testing.T) {
	r := newRig(t)
	r.startBroker(r.broker)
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
	r.startBroker(r.broker)
	r.awaitOwnPort()
}

func TestBootstrapBrokerThatIsDownIsSkipped(t *testing.T) {
	r := newRig(t)
	r.before = address(r.spare) + ", "
	r.startBroker(r.broker)
	r.startRelay()
	r.awaitOwnPort()
	r.wantBroker(r.first, r.broker)
	r.startBroker(r.spare)
	r.wantBroker(r.first, r.spare)
}

func TestPortOfAnotherProgramStopsOnlyItsBrokerUntilItIsFree(t *testing.T) {
	r := newRig(t)
	r.list(r.node(r.spare, r.broker), r.node(r.own, r.broker))
	r.startBroker(r.broker)
	other := r.listen(r.spare)
	r.startRelay()
	r.wantPorts(0, r.own)
	r.wantBroker(r.own, r.broker)
	other.Close()
	r.wantPorts(r.spare, r.own)
	r.wantBroker(r.spare, r.broker)
}

func TestNodeIDWithoutAPortStopsOnlyItsBroker(t *testing.T) {
	for _, id := range []int32{-1, 100_000, math.MaxInt32} {
		r := newRig(t)
		r.list(metadata.ResponseBrokerData{NodeID: id, Host: []byte(host), Port: int32(r.spare)}, r.node(r.own, r.broker))
		r.startBroker(r.broker)
		r.startRelay()
		r.wantPorts(0, r.own)
		r.wantBroker(r.first, r.broker)
	}
}

func TestControllersGetNoPort(t *testing.T) {
	r := newRig(t)
	r.options.Handler = nil // DenyTopics refuses DescribeQuorum
	r.startBroker(r.broker)
	r.startRelay()
	c, err := client.Dial(t.Context(), address(r.first), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var resp describequorum.Response
	if err := c.Do(t.Context(), new(describequorum.RequestData), &resp); err != nil {
		t.Fatal(err)
	}
	if l := resp.Nodes().At(0).Listeners().At(0); string(l.Host()) != host || l.Port() != 0 {
		t.Errorf("the controller is shown at %s:%d, want %s", l.Host(), l.Port(), address(0))
	}
}

func TestClientLeavesAnAddressThatItsBrokerHasLeft(t *testing.T) {
	r := newRig(t)
	r.startBroker(r.broker)
	r.startBroker(r.spare)
	r.startRelay()
	r.awaitOwnPort()
	c, err := client.Dial(t.Context(), address(r.own), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	stays := func() bool { return c.Do(t.Context(), new(metadata.RequestData), new(metadata.Response)) == nil }
	for range 2 {
		if !stays() {
			t.Fatal("the connection has ended, although no address has changed")
		}
	}
	r.list(r.node(r.own, r.spare))
	r.await("the connection to the old address ends", func() bool { return !stays() })
	r.wantPorts(r.own)
	r.wantBroker(r.own, r.spare)
}

func TestFirstPortThatIsTakenIsAnError(t *testing.T) {
	r := newRig(t)
	r.listen(r.first)
	if err, ok := errors.AsType[*net.OpError](r.run(t.Context())); !ok || err.Op != "listen" {
		t.Errorf("got %v, want the error of Listen", err)
	}
}
