// The broker and the client.

package endtest

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/joingroup"
	"github.com/kafkawire/kafkawire/fastcodec/api/leavegroup"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/syncgroup"
)

func request(id int32, version int16, body fastcodec.Appender) []byte {
	frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: body.APIKey(), Version: version, CorrelationID: id}, body)
	if err != nil {
		panic(err)
	}
	return frame
}

func versions(id int32) []byte     { return request(id, 0, new(apiversions.NewRequestData())) }
func question(id int32) []byte     { return request(id, 1, new(heartbeat.NewRequestData())) }
func fetching(id int32) []byte     { return request(id, 4, new(fetch.NewRequestData())) }
func sharing(id int32) []byte      { return request(id, 1, new(sharefetch.NewRequestData())) }
func joining(id int32) []byte      { return request(id, 2, new(joingroup.NewRequestData())) }
func leaving(id int32) []byte      { return request(id, 4, new(leavegroup.NewRequestData())) }
func syncing(id int32) []byte      { return request(id, 1, new(syncgroup.NewRequestData())) }
func orders(id, acks int32) []byte { return ordersOf(id, acks, 100) }

// fetchingOf returns a Fetch request with a number of partitions.
func fetchingOf(id, partitions int32) []byte {
	req := fetch.NewRequestData()
	for p := range partitions {
		req.AddPartition([]byte("orders"), fastcodec.UUID{}, p)
	}
	return request(id, 4, &req)
}

// ordersOf returns a Produce request with size bytes of records.
func ordersOf(id, acks int32, size int) []byte {
	req := produce.NewRequestData()
	req.Acks = int16(acks)
	req.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).Records = make([]byte, size)
	return request(id, 7, &req)
}

func readPayload(r io.Reader) ([]byte, error) {
	var size [fastcodec.SizePrefix]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	payload := make([]byte, binary.BigEndian.Uint32(size[:]))
	_, err := io.ReadFull(r, payload)
	return payload, err
}

type delays = map[fastcodec.APIKey]time.Duration

// A kafka is a broker that closes as Kafka does. It serves one request at a time.
//
// With TLS, it acts as if each close_notify alert arrived together with a request: it closes only at
// the end of the TCP stream, and with TLS 1.2 it answers nothing after the alert.
type kafka struct {
	late        bool          // it ends its handshake late, and drops everything if the TCP stream has ended by then
	pause       time.Duration // before the first read
	dies        bool          // it resets the connection in place of that read
	delays      delays        // for each request of an API
	padding     int           // of each response but those to ApiVersions and Metadata
	closesAt    int32         // it closes in place of serving the request with this id, as after an error with acks 0
	closesAfter int32         // it closes after its response to the request with this id
	idleMost    time.Duration // it closes if the write of a response takes that long

	answersAcks0 bool // unlike Kafka

	mu     sync.Mutex
	served []fastcodec.APIKey
	open   atomic.Int32 // connections
}

// count returns how many requests of an API the broker has served.
func (k *kafka) count(key fastcodec.APIKey) (n int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, served := range k.served {
		if served == key {
			n++
		}
	}
	return n
}

func (k *kafka) serve(w *world, socket net.Conn) {
	k.open.Add(1)
	defer k.open.Add(-1)
	defer socket.Close()
	ahead := &readAhead{Conn: socket}
	conn := net.Conn(ahead)
	if w.tls != 0 {
		secure := tls.Server(ahead, w.config)
		secure.Handshake()
		conn = secure
	}
	if !sleep(w.Context(), k.pause) || k.late && w.tls == tls.VersionTLS13 && ahead.endsWithin(2*time.Second) {
		return
	}
	if k.dies {
		socket.(interface{ SetLinger(int) error }).SetLinger(0)
		return
	}
	var ended atomic.Bool
	requests := make(chan []byte, 5000)
	w.running.Go(func() {
		for payload, err := readPayload(conn); err == nil; payload, err = readPayload(conn) {
			requests <- payload
		}
		ended.Store(true)
		close(requests)
	})
	for payload := range requests {
		key, _, id, _, _ := fastcodec.PeekRequest(payload)
		if id == k.closesAt && id != 0 || !sleep(w.Context(), k.delays[key]) {
			return
		}
		k.mu.Lock()
		k.served = append(k.served, key)
		k.mu.Unlock()
		acks, isProduce := fastcodec.PeekProduceAcks(payload)
		if isProduce && acks == 0 && !k.answersAcks0 || w.tls == tls.VersionTLS12 && ended.Load() {
			continue
		}
		if k.idleMost > 0 {
			socket.SetWriteDeadline(time.Now().Add(k.idleMost))
		}
		_, err := conn.Write(k.response(payload))
		if errors.Is(err, os.ErrDeadlineExceeded) || id == k.closesAfter && id != 0 {
			return
		}
	}
	io.Copy(io.Discard, socket)
}

// response returns the frame that answers a request. A Server itself asks for versions and brokers.
func (k *kafka) response(payload []byte) []byte {
	h, _, _ := fastcodec.ParseRequest(payload)
	var body fastcodec.Appender
	switch h.Key() {
	case fastcodec.APIVersions:
		resp := apiversions.NewResponseData()
		resp.APIKeys = []apiversions.ResponseAPIKeyData{{APIKey: fastcodec.Metadata, MaxVersion: 12}}
		body = &resp
	case fastcodec.Metadata:
		resp := metadata.NewResponseData()
		resp.Brokers = []metadata.ResponseBrokerData{{Host: []byte("broker.test"), Port: 9092}}
		body = &resp
	default:
		body = new(make(fastcodec.Raw, 8+k.padding)) // all fields are zero or empty
	}
	frame, err := fastcodec.AppendResponse(nil, h.Reply(), body)
	if err != nil {
		panic(err)
	}
	return frame
}

// A readAhead can look for the end of its stream, and keeps the bytes before that.
type readAhead struct {
	net.Conn
	read bytes.Buffer
}

func (c *readAhead) Read(p []byte) (int, error) {
	if c.read.Len() > 0 {
		return c.read.Read(p)
	}
	return c.Conn.Read(p)
}

func (c *readAhead) endsWithin(d time.Duration) bool {
	c.SetReadDeadline(time.Now().Add(d))
	defer c.SetReadDeadline(time.Time{})
	_, err := c.read.ReadFrom(c.Conn)
	return err == nil
}

// A client is the client's end of a connection.
type client struct {
	net.Conn
	world   *world
	openErr error // of the dial or the TLS handshake
}

func (c *client) send(frames ...[]byte) {
	c.world.Helper()
	c.world.must(c.openErr)
	_, err := c.Write(slices.Concat(frames...))
	c.world.must(err)
}

// expect reads the responses with the given ids.
func (c *client) expect(ids ...int32) {
	c.world.Helper()
	c.SetReadDeadline(time.Now().Add(time.Hour))
	for _, want := range ids {
		payload, err := readPayload(c)
		if got, _ := fastcodec.PeekCorrelationID(payload); got != want || err != nil {
			c.world.Fatalf("the client reads the response %d, %v; want %d", got, err, want)
		}
	}
}

// ask sends a request, and reads its response.
func (c *client) ask(frame []byte) {
	c.world.Helper()
	_, _, id, _, _ := fastcodec.PeekRequest(frame[fastcodec.SizePrefix:])
	c.send(frame)
	c.expect(id)
}

// rest returns how the client's stream ends. That must happen in time, and without another byte.
func (c *client) rest(limit time.Duration) error {
	c.world.Helper()
	if c.openErr != nil {
		return c.openErr
	}
	c.SetReadDeadline(time.Now().Add(limit))
	rest, err := io.ReadAll(c)
	if len(rest) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		c.world.Fatalf("the client reads %.40x, %v; want the end within %v", rest, err, limit)
	}
	return err
}

// expectEOF checks that the stream ends in an orderly way.
func (c *client) expectEOF(limit time.Duration) {
	c.world.Helper()
	c.world.must(c.rest(limit))
}

func (c *client) expectReset(limit time.Duration) {
	c.world.Helper()
	if err := c.rest(limit); !errors.Is(err, syscall.ECONNRESET) {
		c.world.Errorf("the client reads %v, want a reset", err)
	}
}

// leaveAtEOF closes the connection at the end of its stream, as clients do that read.
func (c *client) leaveAtEOF() {
	c.world.Helper()
	c.expectEOF(patience)
	c.Close()
}

func (c *client) closeWrite() { c.Conn.(interface{ CloseWrite() error }).CloseWrite() }

// reset closes the connection as the system does if bytes are unread.
func (c *client) reset() {
	conn := c.Conn
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	conn.(interface{ SetLinger(int) error }).SetLinger(0)
	conn.Close()
}

// repeat sends a frame every 10 ms without reading, at most n times. It returns how many writes succeed.
func (c *client) repeat(frame []byte, n int) (written int) {
	time.Sleep(time.Millisecond) // a stop that looks in the instant of a write may find the connection busy, and then takes longer
	for ; written < n; written++ {
		time.Sleep(10 * time.Millisecond)
		if _, err := c.Write(frame); err != nil {
			break
		}
	}
	return written
}

// trickle sends a frame in 30 pieces, which takes 3 seconds.
func (c *client) trickle(frame []byte) {
	c.world.Helper()
	for piece := range slices.Chunk(frame, len(frame)/30+1) {
		c.send(piece)
		time.Sleep(100 * time.Millisecond)
	}
}

// pollLikeJava reads a response as Java's client does under TLS 1.2, and reports whether it keeps that.
// The client is slow to wake, and drops a response that it finds together with the end of its stream.
func (c *client) pollLikeJava() (kept bool) {
	c.world.Helper()
	_, err := readPayload(c)
	c.world.must(err)
	c.SetReadDeadline(time.Now().Add(95 * time.Millisecond))
	_, err = c.Read(make([]byte, 1))
	return errors.Is(err, os.ErrDeadlineExceeded)
}
