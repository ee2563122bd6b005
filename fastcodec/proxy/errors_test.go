// What the error of a connection says about a broker's close, and about an API that isn't offered.

package proxy

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// skipFrames reads n frames.
func skipFrames(t *testing.T, from net.Conn, n int) {
	t.Helper()
	for range n {
		var size int32
		if err := binary.Read(from, binary.BigEndian, &size); err != nil {
			t.Fatal(err)
		}
		if _, err := io.CopyN(io.Discard, from, int64(size)); err != nil {
			t.Fatal(err)
		}
	}
}

// endAsBroker closes or resets a TCP or TLS connection.
func endAsBroker(conn net.Conn, reset bool) {
	if reset {
		if peer, ok := conn.(*tlsPeer); ok {
			conn = peer.below.Conn
		} else if secure, ok := conn.(*tls.Conn); ok {
			conn = secure.NetConn()
		}
		conn.(*net.TCPConn).SetLinger(0)
	}
	conn.Close()
}

const oldestIs = "; the oldest unanswered request is "

var produceV2 = request(fastcodec.Produce, 2, 9, "me", produceBody(2, 1, "null")...)

func TestBrokersEndNamesTheOldestRequest(t *testing.T) {
	local := request(fastcodec.APIVersions, 99, 3, "me") // the proxy answers it
	fetchV4 := request(fastcodec.Fetch, 4, 2, "me", 0, 0)
	half := response(2, make([]byte, 200<<10)...)[:100<<10]
	sends := func(frames []byte, forwarded int) func(*testing.T, ends) {
		return func(t *testing.T, e ends) {
			e.client.Write(frames)
			skipFrames(t, e.broker, forwarded)
		}
	}
	// A part of a response may wait in the proxy for more, so the client reads only the beginning.
	answers := func(frames []byte, forwarded int, reply []byte) func(*testing.T, ends) {
		return func(t *testing.T, e ends) {
			sends(frames, forwarded)(t, e)
			carry(t, e.broker, e.client, reply, reply[:8])
		}
	}
	plain, observed := Options{Edits: hideAddresses}, Options{Observe: func(Exchange) {}}
	for name, x := range map[string]struct {
		options Options
		talk    func(*testing.T, ends)
		want    string
	}{
		"one":               {plain, sends(produceV2, 1), oldestIs + "Produce v2"},
		"several":           {plain, answers(join(beatOf(1), produceV2, fetchV4), 3, response(1, beaten...)), oldestIs + "Produce v2"},
		"acks 0 first":      {plain, sends(join(withAcks0(1), beatOf(2)), 2), oldestIs + "Heartbeat v0"},
		"own answer first":  {plain, sends(join(local, produceV2), 1), oldestIs + "Produce v2"},
		"own answer second": {plain, answers(join(beatOf(1), local, produceV2), 2, response(1, beaten...)), oldestIs + "Produce v2"},
		"own request":       {asSidecar(Options{Edits: rewrite.Edits{Topics: rewrite.Prefix("a.")}}), sends(produceOf(t, 13, ownID, "value"), 1), oldestIs + "the proxy's own Metadata v12"},
		"unknown API":       {observed, sends(request(999, 7, 1, "me"), 1), oldestIs + "APIKey(999) v7"},
		"half a response":   {plain, answers(join(fetchV4, local, produceV2), 2, half), ", during the response to Fetch v4"},
		"half, after acks 0 with its id": {
			observed, answers(join(withAcks0(2), fetchV4), 2, half), ", during the response to Fetch v4",
		},
		"half of a response to acks 0": {observed, func(t *testing.T, e ends) {
			answers(fetchV4, 1, half)(t, e)
			carry(t, e.broker, e.client, make([]byte, 100<<10+8), make([]byte, 200<<10))
			answers(join(withAcks0(2), produceV2), 2, half)(t, e)
		}, oldestIs + "Produce v2"},
		"half a buffered response": {plain, func(t *testing.T, e ends) {
			sends(request(fastcodec.Metadata, 1, 2, "me", askAll...), 1)(t, e)
			e.broker.Write(half[:50])
		}, oldestIs + "Metadata v1"},
		"token": {plain, func(t *testing.T, e ends) {
			answers(handshake(0, 1, "PLAIN"), 1, accepted(1))(t, e)
			sends(bare("\x00a\x00b"), 1)(t, e)
		}, oldestIs + "a SASL token"},
	} {
		p := newProxy(t, x.options)
		for _, transport := range []string{"TCP", "TLS"} {
			for _, reset := range []bool{false, true} {
				t.Run(fmt.Sprint(name, " ", transport, " reset=", reset), func(t *testing.T) {
					e := openEnds(t, p, transports[transport])
					x.talk(t, e)
					endAsBroker(e.broker, reset)
					io.Copy(io.Discard, e.client)
					e.client.Close()
					if err := <-e.result; err == nil || !strings.HasPrefix(err.Error(), "broker: ") || !strings.HasSuffix(err.Error(), x.want) {
						t.Errorf("got %v, want %q at the end", err, x.want)
					}
				})
			}
		}
	}
}

func TestBrokersCloseAfterAcks0IsNoError(t *testing.T) {
	e := openEnds(t, newProxy(t, Options{Edits: hideAddresses}), overTCP)
	carry(t, e.client, e.broker, withAcks0(1), withAcks0(1))
	e.broker.Close()
	wantHangUp(t, e.client, nil)
	if err := <-e.result; err != nil {
		t.Error(err)
	}
}

// unwritable is a connection whose peer has gone, and whose reader hasn't noticed yet.
type unwritable struct{ net.Conn }

func (unwritable) Write([]byte) (int, error) { return 0, io.EOF }

func TestFailedWriteToTheBrokerNamesTheOldestRequest(t *testing.T) {
	client, front := net.Pipe()
	defer client.Close()
	go client.Write(join(produceV2, beatOf(10)))
	err := newProxy(t, Options{Edits: hideAddresses}).ServeConn(t.Context(), front, func(context.Context) (net.Conn, error) {
		back, _ := net.Pipe()
		return unwritable{back}, nil
	})
	if !errors.Is(err, io.EOF) || !isOutage(err) || !strings.HasSuffix(err.Error(), oldestIs+"Produce v2") {
		t.Errorf("got %v", err)
	}
}

func TestFailedWriteToTheBrokerEndsAWaitingFunction(t *testing.T) {
	waits := make(chan struct{})
	var h Handler
	h.HandleResponse(fastcodec.Heartbeat, func(r *Response) {
		close(waits)
		<-r.Session().Context().Done()
	})
	e := openEnds(t, newProxy(t, Options{Handler: &h}), func(*testing.T) (net.Conn, net.Conn) { return net.Pipe() })
	carry(t, e.client, e.broker, beatOf(1), beatOf(1))
	carry(t, e.client, e.broker, produceV2, produceV2[:1]) // the proxy is still writing the rest
	e.broker.Write(response(1, beaten...))
	<-waits
	e.broker.Close()
	eventually(t, "the connection has ended", func() bool { return len(e.result) > 0 })
	if err := <-e.result; !errors.Is(err, io.ErrClosedPipe) || !isOutage(err) {
		t.Errorf("got %v", err)
	}
}

func TestServerLogsTheRequestAtWhichABrokerEnds(t *testing.T) {
	config := brokertest.TLS(t, "proxy")
	for _, secure := range []bool{false, true} {
		for _, reset := range []bool{false, true} {
			t.Run(fmt.Sprint("TLS=", secure, " reset=", reset), func(t *testing.T) {
				b := startBroker(t, func(conn net.Conn) {
					if secure {
						conn = tls.Server(conn, config)
					}
					answers(func(key fastcodec.APIKey, version int16, _ []byte) []byte {
						switch key {
						case fastcodec.Metadata:
							return metadataBody(version)
						case fastcodec.Produce:
							endAsBroker(conn, reset)
						}
						return make([]byte, 6)
					})(conn)
				})
				o := ServerOptions{Bootstrap: []string{b.Addr().String()}}
				if secure {
					o.DialFunc = (&tls.Dialer{Config: &tls.Config{RootCAs: config.RootCAs, ServerName: "proxy"}}).DialContext
				}
				s, log := startServer(t, o)
				wantHangUp(t, connect(t, s.Addr()), produceV2)
				eventually(t, "the log has the request", func() bool { return log.count(oldestIs+"Produce v2") == 1 })
			})
		}
	}
}

func TestAPIThatIsNotOfferedIsCalledThat(t *testing.T) {
	with := func(v rewrite.Versions) *Proxy { return newProxy(t, Options{Edits: rewrite.Edits{Versions: v}}) }
	only := func(lowest, highest int16, ok bool) *Proxy {
		return with(rewrite.Versions{Range: func(fastcodec.APIKey) (int16, int16, bool) { return lowest, highest, ok }})
	}
	alone := func(v rewrite.Versions) *Proxy {
		s, _ := startServer(t, ServerOptions{Options: Options{Handler: handle(fastcodec.Heartbeat, func(*Request) {}), Edits: rewrite.Edits{Versions: v}}})
		return s.proxy
	}
	o := startMovable(t, "one.test").options()
	o.Controllers, o.ListenFunc = PortRange{1, 5}, listenAnywhere
	server, _ := startServer(t, o)
	hide := rewrite.Versions{Hide: []fastcodec.APIKey{fastcodec.Heartbeat}}
	const notOffered = "this API isn't offered"
	for name, x := range map[string]struct {
		proxy   *Proxy
		key     fastcodec.APIKey
		version int16
		want    string
	}{
		"between controllers":      {server.proxy, fastcodec.Vote, 2, notOffered},
		"no function":              {alone(rewrite.Versions{}), fastcodec.CreateTopics, 2, notOffered},
		"Hide, no brokers":         {alone(hide), fastcodec.Heartbeat, 1, notOffered},
		"Hide":                     {with(hide), fastcodec.Heartbeat, 1, notOffered},
		"Hide, unknown version":    {with(hide), fastcodec.Heartbeat, 99, notOffered},
		"NamesOnly":                {with(rewrite.Versions{NamesOnly: true}), fastcodec.ShareFetch, 1, notOffered},
		"Range, none":              {only(0, 4, false), fastcodec.Heartbeat, 1, notOffered},
		"Range, empty":             {only(3, 2, true), fastcodec.Heartbeat, 1, notOffered},
		"Range, unknown versions":  {only(20, 30, true), fastcodec.Heartbeat, 25, notOffered},
		"Range, another version":   {only(2, 3, true), fastcodec.Heartbeat, 1, "want 2 to 3"},
		"NamesOnly, later version": {with(rewrite.Versions{NamesOnly: true}), fastcodec.Fetch, 13, "want 0 to 12"},
	} {
		w := newWire(x.proxy, nil)
		w.fromClient(request(x.key, x.version, 1, "me", 0))
		frame, ok := errors.AsType[*FrameError](w.err)
		if !ok {
			t.Errorf("%s: got %v", name, w.err)
			continue
		}
		cause, ok := frame.Err.(*fastcodec.Error)
		if !ok || cause.Err != fastcodec.ErrVersion || cause.Message != x.key.String()+"Request" || cause.Version != x.version {
			t.Errorf("%s: the cause is %#v", name, frame.Err)
		}
		if !strings.HasSuffix(w.err.Error(), "unsupported version: "+x.want) {
			t.Errorf("%s: got %v, want %q", name, w.err, x.want)
		}
	}
}
