// A Server in front of clusters whose addresses are dead, stale or its own.

package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletetopics"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	kafka "github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// testNetwork leads made-up addresses to listeners on loopback. Others refuse connections.
type testNetwork struct {
	hosts sync.Map // address -> net.Addr, or blackHole
	dials atomic.Int32
}

type blackHole struct{}

// translated is a connection through a load balancer, which hides where it ends.
type translated struct{ net.Conn }

func (translated) RemoteAddr() net.Addr { return &net.TCPAddr{} }

func (n *testNetwork) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if n.dials.Add(1) > 400 {
		return nil, errors.New("too many dials")
	}
	host, _ := n.hosts.Load(address)
	switch to := host.(type) {
	case net.Addr:
		return new(net.Dialer).DialContext(ctx, network, to.String())
	case blackHole:
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return nil, errors.New("connection refused")
}

func (n *testNetwork) dialTranslated(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := n.dial(ctx, network, address)
	return translated{conn}, err
}

// listenAnywhere is a ListenFunc that takes a free port in place of the given one.
func listenAnywhere(_ context.Context, network, _ string) (net.Listener, error) {
	return net.Listen(network, "127.0.0.1:0")
}

// movableBroker is node 1 of a cluster, at seed.test:1 and at the host that it advertises.
type movableBroker struct {
	*testBroker
	testNetwork
	host   atomic.Pointer[string]
	grown  atomic.Bool  // there is a node 2
	listed atomic.Int32 // ListGroups requests
}

func startMovable(t *testing.T, host string) *movableBroker {
	b := new(movableBroker)
	b.testBroker = startBroker(t, answers(func(key fastcodec.APIKey, version int16, _ []byte) []byte {
		switch key {
		case fastcodec.Metadata:
			if b.grown.Load() {
				return metadataBody(version, address{*b.host.Load(), 1}, address{"two.test", 1})
			}
			return metadataBody(version, address{*b.host.Load(), 1})
		case fastcodec.DescribeQuorum:
			m := describequorum.NewResponseData()
			m.Nodes = []describequorum.ResponseNodeData{{NodeID: 1, Listeners: []describequorum.ResponseListenerData{{Name: []byte("RAFT"), Host: []byte("raft.test"), Port: 1}}}}
			out, _ := m.AppendTo([]byte{0}, version)
			return out
		case fastcodec.SaslAuthenticate:
			return loginBody(key)
		case fastcodec.ListGroups:
			b.listed.Add(1)
		}
		return make([]byte, 6)
	}))
	b.hosts.Store("seed.test:1", b.Addr())
	b.moveTo(host)
	return b
}

func (b *movableBroker) moveTo(host string) {
	b.hosts.Store(host+":1", b.Addr())
	b.host.Store(&host)
}

func (b *movableBroker) options() ServerOptions {
	return ServerOptions{Bootstrap: []string{"seed.test:1"}, DialFunc: b.dial}
}

// portOf waits for the listener that was opened for node 1 at a host, or at any if host is empty.
func portOf(t *testing.T, log *lines, host string) net.Addr {
	t.Helper()
	line := " broker=1 at=" + host
	eventually(t, "the node has a port", func() bool { return log.count(line) > 0 })
	log.mu.Lock()
	defer log.mu.Unlock()
	addr, err := net.ResolveTCPAddr("tcp", regexp.MustCompile(`address=(\S+)` + line).FindStringSubmatch(log.b.String())[1])
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// loginBody accepts a step of loggedInAt.
func loginBody(key fastcodec.APIKey) []byte {
	if key == fastcodec.SaslAuthenticate {
		return []byte{0, 0, 0xff, 0xff, 0, 0, 0, 0}
	}
	return make([]byte, 6)
}

func loggedInAt(t *testing.T, at net.Addr) net.Conn { return withLogin(t, connect(t, at)) }

func withLogin(t *testing.T, c net.Conn) net.Conn {
	ask(t, c, handshake(1, 1, "PLAIN"))
	ask(t, c, plainToken)
	return c
}

// wantLoginReset wants the last step of a login to get a reset in place of its response.
func wantLoginReset(t *testing.T, c net.Conn) {
	t.Helper()
	ask(t, c, handshake(1, 1, "PLAIN"))
	wantResetAt(t, c, plainToken)
}

// withUnknownLogin logs in with a mechanism whose last step the proxy can't recognize.
func withUnknownLogin(t *testing.T, c net.Conn) net.Conn {
	ask(t, c, handshake(1, 1, "AWS_MSK_IAM"))
	ask(t, c, plainToken)
	return c
}

var (
	askVersionsV0 = request(fastcodec.APIVersions, 0, 1, "me")
	plainToken    = request(fastcodec.SaslAuthenticate, 0, 1, "me", []byte("\x00\x00\x00\x04\x00a\x00b")...)
	listGroupsV0  = request(fastcodec.ListGroups, 0, 1, "me")
)

// wantHangUp sends a request, and wants the connection to end without a response.
func wantHangUp(t *testing.T, c net.Conn, request []byte) {
	t.Helper()
	c.Write(request)
	got, err := io.ReadAll(c)
	if timeout, ok := errors.AsType[net.Error](err); len(got) > 0 || ok && timeout.Timeout() {
		t.Fatalf("got %x, %v; want the connection closed", got, err)
	}
	c.Close()
}

func TestBrokerThatAdvertisesTheProxyIsRefused(t *testing.T) {
	for _, test := range []struct {
		name, advertise string
		translated      bool
		maxDials        int32
	}{
		{"own socket", "", false, 5},
		{"own name through a load balancer", "public.test:1", true, 399},
		{"other name through a load balancer", "", true, 399},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			b := startMovable(t, "public.test")
			o := b.options()
			if o.Advertise = test.advertise; test.translated {
				o.DialFunc = b.dialTranslated
			}
			s, log := startServer(t, o)
			port := portOf(t, log, "")
			b.hosts.Store("public.test:1", port)
			wantHangUp(t, connect(t, port), askVersionsV0)
			wantHangUp(t, connect(t, port), askVersionsV0)
			// The probe's goroutine logs the loop after it has marked the address.
			eventually(t, "the log names the loop", func() bool { return log.count("broker 1 advertises this proxy") > 0 })
			if lines, dials := log.count("broker 1 advertises this proxy"), b.dials.Load(); lines != 1 || dials > test.maxDials {
				t.Errorf("%d log lines, %d dials", lines, dials)
			}
			ask(t, connect(t, s.Addr()), askVersionsV0)
		})
	}
}

func TestBootstrapAddressOfTheProxyItselfIsRefused(t *testing.T) {
	var n testNetwork
	s, log := startServer(t, ServerOptions{Bootstrap: []string{"self.test:1"}, DialFunc: n.dial})
	n.hosts.Store("self.test:1", s.Addr())
	wantHangUp(t, connect(t, s.Addr()), askVersionsV0)
	eventually(t, "a log line", func() bool { return log.count("a bootstrap address is this proxy") == 1 })
}

func TestDialFuncThatLogsInAtTheProxyItselfEnds(t *testing.T) {
	testenv.Load(t)
	var n testNetwork
	login := kafka.Options{SASL: kafka.Plain("proxy", "secret"), DialFunc: n.dial}
	s, _ := startServer(t, ServerOptions{Options: Options{SASL: true}, Bootstrap: []string{"self.test:1"}, DialFunc: login.DialContext})
	n.hosts.Store("self.test:1", s.Addr())
	// 256 dials can be in progress. As the loop ends, those that wait can take the free places.
	if wantHangUp(t, connect(t, s.Addr()), askVersionsV0); n.dials.Load() > 2*256 {
		t.Errorf("%d dials", n.dials.Load())
	}
}

func TestSplitDNSWithOneNameForProxyAndBrokerWorks(t *testing.T) {
	o := startMovable(t, "public.test").options()
	o.Advertise = "public.test:1"
	_, log := startServer(t, o)
	ask(t, connect(t, portOf(t, log, "")), listGroupsV0)
	if log.count("this proxy") > 0 {
		t.Error("the log reports a loop")
	}
}

func TestMovedBrokerIsFoundAtItsOldPort(t *testing.T) {
	for _, drops := range []bool{false, true} {
		b := startMovable(t, "old.test")
		o := b.options()
		o.DialTimeout = time.Hour
		_, log := startServer(t, o)
		port := portOf(t, log, "")
		b.moveTo("new.test")
		if b.hosts.Delete("old.test:1"); drops {
			b.hosts.Store("old.test:1", blackHole{})
		}
		ask(t, connect(t, port), listGroupsV0)
	}
}

func TestMovedBrokerIsFoundIfItsOldAddressHangsUp(t *testing.T) {
	b := startMovable(t, "old.test")
	_, log := startServer(t, b.options())
	port := portOf(t, log, "")
	b.hosts.Store("old.test:1", startBroker(t, func(c net.Conn) { c.Read(make([]byte, 100)) }).Addr())
	b.moveTo("new.test")
	wantHangUp(t, connect(t, port), listGroupsV0)
	eventually(t, "the move is noticed", func() bool { return log.count("broker moved") == 1 })
}

func TestMovedBrokerWithSASLIsFoundThroughAStandIn(t *testing.T) {
	b := startMovable(t, "new.test")
	o := b.options()
	o.SASL, o.Brokers = true, map[int32]string{1: "old.test:1"}
	_, log := startServer(t, o)
	port := portOf(t, log, "")
	wantLoginReset(t, connect(t, port))
	ask(t, loggedInAt(t, port), request(fastcodec.Metadata, 1, 1, "me", askAll...))
	b.hosts.Delete("new.test:1")
	b.moveTo("newer.test")
	wantHangUp(t, withUnknownLogin(t, connect(t, port)), listGroupsV0) // only now the proxy asks
	if ask(t, loggedInAt(t, port), listGroupsV0); b.listed.Load() != 1 {
		t.Errorf("%d ListGroups requests arrived, want only the last", b.listed.Load())
	}
}

func TestDeadBootstrapAddressesAreSkippedAndLogged(t *testing.T) {
	b := startMovable(t, "one.test")
	o := b.options()
	o.SASL, o.DialTimeout, o.Bootstrap = true, time.Hour, []string{"drops.test:1", "refuses.test:1", "seed.test:1"}
	b.hosts.Store("drops.test:1", blackHole{})
	s, log := startServer(t, o)
	const clients = 40
	for range clients {
		ask(t, connect(t, s.Addr()), askVersionsV0)
	}
	if drops, refuses := log.count("address=drops.test:1"), log.count("address=refuses.test:1"); drops != 1 || refuses != 1 || b.dials.Load() > clients+10 {
		t.Errorf("%d and %d log lines, %d dials", drops, refuses, b.dials.Load())
	}
}

func TestControllersHavePortsBeforeAClientAsks(t *testing.T) {
	b := startMovable(t, "one.test")
	b.hosts.Store("raft.test:1", b.Addr())
	o := b.options()
	o.Controllers, o.ListenFunc = PortRange{1, 5}, listenAnywhere
	_, log := startServer(t, o)
	ask(t, connect(t, portOf(t, log, "raft.test")), askVersionsV0)

	b.hosts.Delete("seed.test:1")
	o.ControllerAddresses = map[int32]string{1: "raft.test:1"}
	_, log = startServer(t, o)
	ask(t, connect(t, portOf(t, log, "raft.test")), request(fastcodec.DescribeQuorum, 2, 1, "me", 0, 1, 0))
	if n := log.ports(); n != 1 {
		t.Errorf("%d ports for one controller", n)
	}
}

func TestBrokerIsDialedWithOnePairOfBrackets(t *testing.T) {
	for host, dialed := range map[string]string{"[::1]": "[::1]:1", "::1": "[::1]:1", "[one.test]": "[one.test]:1"} {
		t.Run(host, func(t *testing.T) {
			b := startMovable(t, "one.test")
			b.host.Store(&host)
			b.hosts.Store(dialed, b.Addr())
			_, log := startServer(t, b.options())
			ask(t, connect(t, portOf(t, log, "")), askVersionsV0)
			if log.count(" broker=1 at="+dialed) != 1 {
				t.Errorf("the log doesn't name %s", dialed)
			}
		})
	}
}

func TestAdvertisedWildcardGetsOneWarning(t *testing.T) {
	for _, test := range []struct {
		listen, advertise string
		warnings          int
	}{
		{"127.0.0.1:9092", "0.0.0.0", 1},
		{"0.0.0.0:9092", "0.0.0.0:1909{node}", 1},
		{"0.0.0.0:9092", "::", 1},
		{"[::]:9092", "[::]", 1},
		{"[::]:9092", "[::]:{port}", 1},
		{"0.0.0.0:9092", "proxy.test", 0},
		{"0.0.0.0:9092", "192.0.2.1", 0},
		{"[::]:9092", "::1", 0},
		{"0.0.0.0:9092", "", 0},
		{"[::]:9092", "", 0},
	} {
		b := startMovable(t, "one.test")
		b.grown.Store(true)
		o := b.options()
		o.Listen, o.Advertise, o.ListenFunc = test.listen, test.advertise, listenAnywhere
		o.Ports = AnyPorts
		s, log := startServer(t, o)
		eventually(t, "both brokers have a port", func() bool { return log.ports() == 2 })
		ask(t, connect(t, s.Addr()), askVersionsV0)
		if got := log.count(`WARN msg="clients are told a wildcard address`); got != test.warnings {
			t.Errorf("%+v: %d warnings", test, got)
		}
	}
}

func TestServerNamesThatJavaDoesNotSendGetAWarning(t *testing.T) {
	for host, want := range map[string]int{"b-{node}.kafka.test": 0, "b_{node}.kafka.test": 1, "b{node}-.kafka.test": 1, "b{node}.kafka.test.": 0, "127.0.0.{node}": 1} {
		_, log := startServer(t, ServerOptions{Bootstrap: []string{"seed.test:1"}, DialFunc: new(testNetwork).dial, SNI: true, TLS: &tls.Config{}, Advertise: host})
		if got := log.count("Java clients send no server name"); got != want {
			t.Errorf("%s: %d warnings", host, got)
		}
	}
}

func TestFunctionThatPanicsOrBlocksCostsOneConnection(t *testing.T) {
	t.Parallel() // it mostly waits
	cert, roots := certificate(t, "proxy.test")
	for _, function := range []string{"DialFunc", "ListenFunc", "GetCertificate", "Observe", "edit"} {
		for _, blocks := range []bool{false, true} {
			t.Run(fmt.Sprint(function, " blocks=", blocks), func(t *testing.T) {
				b := startMovable(t, "one.test")
				var armed atomic.Bool
				trap := func(name string) {
					if name == function && armed.CompareAndSwap(true, false) {
						if blocks {
							<-t.Context().Done()
						}
						panic("in " + name)
					}
				}
				o := b.options()
				o.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
					trap("DialFunc")
					return b.dial(ctx, network, address)
				}
				o.ListenFunc = func(ctx context.Context, network, address string) (net.Listener, error) {
					trap("ListenFunc")
					return listenAnywhere(ctx, network, address)
				}
				o.TLS = &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { trap("GetCertificate"); return &cert, nil }}
				o.Observe = func(Exchange) { trap("Observe") }
				same := func(id int64) int64 { trap("edit"); return id }
				o.Edits.Brokers = rewrite.IDs{Request: same, Response: same}
				armed.Store(function == "edit") // discovery must not be its victim
				s, log := startServer(t, o)
				portOf(t, log, "")
				dial := func() net.Conn {
					return tls.Client(connect(t, s.Addr()), &tls.Config{RootCAs: roots, ServerName: "proxy.test"})
				}
				first := request(fastcodec.Metadata, 1, 1, "me", askAll...)
				switch function {
				case "Observe":
					first = []byte("GET / HTTP/1.1\r\n\r\n")
				case "ListenFunc":
					b.grown.Store(true)
				}
				armed.Store(true)
				go dial().Write(first)
				eventually(t, "the function is called", func() bool { return !armed.Load() })
				ask(t, dial(), askVersionsV0)
				ask(t, dial(), request(fastcodec.Metadata, 1, 1, "me", askAll...))
				ctx, cancel := context.WithCancel(t.Context())
				cancel()
				s.Shutdown(ctx) // must return while the function blocks
			})
		}
	}
}

func TestControllerGetsNoMetadataRequest(t *testing.T) {
	b := startMovable(t, "one.test")
	b.hosts.Store("raft.test:1", startBroker(t, answers(func(key fastcodec.APIKey, version int16, _ []byte) []byte {
		if key == fastcodec.Metadata {
			t.Error("a controller would close the connection")
		}
		return []byte{0, 0, 0, 0, 0, 1, 0} // DeleteTopics without results
	})).Addr())
	o := b.options()
	o.Controllers, o.ListenFunc, o.Edits.Topics = PortRange{1, 5}, listenAnywhere, rewrite.Prefix("a.")
	o.Edits.Groups = rewrite.Prefix("a.") // only a tenant with its own groups may set dead-letter topics
	_, log := startServer(t, o)
	send := func(req fastcodec.Appender, version int16) parcel {
		frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: req.APIKey(), Version: version}, req)
		if err != nil {
			t.Fatal(err)
		}
		return parcel{t, req.APIKey(), version, true, ask(t, connect(t, portOf(t, log, "raft.test")), frame)[4:]}
	}
	send(settingDeadLetters("dlq.jobs")[1], 0).wantResults("g=40")
	send(settingDeadLetters("dead.jobs")[1], 0).wantResults("g=40") // brokers may want the prefix "dead."
	send(&deletetopics.RequestData{Topics: []deletetopics.RequestTopicData{{TopicID: ownID}}}, 6)
}
