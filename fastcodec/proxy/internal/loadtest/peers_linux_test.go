// The mock broker and the clients.

package loadtest

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
)

var topicID = fastcodec.UUID{Hi: 7, Lo: 7}

// startBroker returns the address of a broker with one topic. At an API that it doesn't know,
// such as ListGroups, it stalls: it answers no more requests of that connection. After Heartbeat v0, it doesn't even read them.
func startBroker(t *testing.T, s setup) string {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { l.Close() })

	cluster := metadata.NewResponseData()
	cluster.Brokers = []metadata.ResponseBrokerData{{NodeID: 1, Host: []byte("127.0.0.1"), Port: int32(l.Addr().(*net.TCPAddr).Port)}}
	cluster.Topics = append(cluster.Topics, metadata.NewResponseTopicData())
	cluster.Topics[0].Topic, cluster.Topics[0].TopicID = []byte(prefix+"t"), topicID
	fetched := fetch.NewResponseData()
	if s.batch == nil {
		s.batch = make([]byte, 60_000)
	}
	fetched.AddPartition([]byte(prefix+"t"), topicID, 0).Records = s.batch
	versions := apiversions.NewResponseData()
	for key := range fastcodec.APIKeys() {
		if lowest, highest, ok := key.Versions(); ok {
			versions.APIKeys = append(versions.APIKeys, apiversions.ResponseAPIKeyData{APIKey: key, MinVersion: lowest, MaxVersion: highest})
		}
	}
	answers := map[fastcodec.APIKey]fastcodec.Appender{
		fastcodec.APIVersions: &versions,
		fastcodec.Metadata:    &cluster,
		fastcodec.Fetch:       &fetched,
		fastcodec.Heartbeat:   new(heartbeat.ResponseData),
		fastcodec.Produce:     new(produce.ResponseData),
		fastcodec.ShareFetch:  new(sharefetch.ResponseData),
	}
	config := serverTLS()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.(*net.TCPConn).SetLinger(0) // or the loads would use up the ports
			if s.TLS {
				c = tls.Server(c, config)
			}
			go answer(t.Context(), c, answers)
		}
	}()
	return l.Addr().String()
}

func answer(ctx context.Context, c net.Conn, answers map[fastcodec.APIKey]fastcodec.Appender) {
	defer c.Close()
	in := bufio.NewReaderSize(c, 512)
	for {
		h, err := skipRequest(in)
		if err != nil {
			return
		}
		if h.Key == fastcodec.Heartbeat && h.Version == 0 {
			<-ctx.Done()
			return
		}
		if answers[h.Key] == nil {
			io.Copy(io.Discard, struct{ io.Reader }{in})
			return
		}
		if _, err := c.Write(must(fastcodec.AppendResponse(nil, &h, answers[h.Key]))); err != nil {
			return
		}
	}
}

// skipRequest reads a request without keeping it, and returns the header of its response.
func skipRequest(in *bufio.Reader) (h fastcodec.ResponseHeaderData, err error) {
	head, err := in.Peek(12)
	if err != nil {
		return h, err
	}
	h.Key = fastcodec.APIKey(binary.BigEndian.Uint16(head[4:]))
	h.Version = int16(binary.BigEndian.Uint16(head[6:]))
	h.CorrelationID = int32(binary.BigEndian.Uint32(head[8:]))
	_, err = in.Discard(4 + int(binary.BigEndian.Uint32(head)))
	return h, err
}

// narrow makes connections with the small socket buffers of a slow link. On loopback they would have megabytes.
var narrow = net.Dialer{Timeout: 30 * time.Second, Control: func(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 1400)
		syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 16<<10)
	})
}}

// dial returns a connection that stays open until the test ends.
func dial(t *testing.T, dialer *net.Dialer, address string) (net.Conn, error) {
	c, err := dialer.Dial("tcp", address)
	if err == nil {
		c.(*net.TCPConn).SetLinger(0)
		t.Cleanup(func() { c.Close() })
	}
	return c, err
}

// connect returns a connection to the proxy, with TLS if its setup has that.
func (p *process) connect(t *testing.T, dialer *net.Dialer) (net.Conn, error) {
	c, err := dial(t, dialer, p.address)
	if err == nil && p.setup.TLS {
		c = tls.Client(c, clientTLS)
	}
	return c, err
}

// serve lets n new clients run a script, most at a time. They stay until the test ends.
func (p *process) serve(t *testing.T, n, most int, script func(net.Conn) error) {
	t.Helper()
	failures, running := make(chan error, n), make(chan struct{}, most)
	var all sync.WaitGroup
	for range n {
		running <- struct{}{}
		all.Go(func() {
			c, err := p.connect(t, &narrow)
			if err == nil {
				err = script(c)
			}
			if err != nil {
				failures <- err
			}
			<-running
		})
	}
	all.Wait()
	if len(failures) > 0 {
		t.Fatalf("%d of %d clients have failed at %d MiB, the first with: %v; the log ends with\n%s", len(failures), n, p.measure(), <-failures, p.lastLogged())
	}
}

// asks returns a script that sends each request after the response to the previous one.
func asks(requests ...[]byte) func(net.Conn) error {
	return func(c net.Conn) error {
		for _, request := range requests {
			if _, err := ask(c, request); err != nil {
				return err
			}
		}
		return nil
	}
}

// A flood is a number of clients that send the same bytes, and read nothing.
type flood struct {
	clients int
	data    []byte
}

// send starts the floods in order. It returns when all clients have sent their bytes, or have tried for 15 seconds.
func (p *process) send(t *testing.T, floods ...flood) {
	var all sync.WaitGroup
	defer all.Wait()
	for _, f := range floods {
		dialer := &narrow
		if len(f.data) > 4<<20 {
			dialer = new(net.Dialer) // or sending would take too long
		}
		for range f.clients {
			c, err := p.connect(t, dialer)
			if err != nil {
				t.Error(err)
				return
			}
			all.Go(func() {
				c.SetWriteDeadline(time.Now().Add(15 * time.Second))
				c.Write(f.data) // the proxy may end the connection
			})
		}
	}
}

// ask sends a frame, and returns the size of its response.
func ask(c net.Conn, frame []byte) (int64, error) {
	c.SetDeadline(time.Now().Add(3 * time.Minute))
	if _, err := c.Write(frame); err != nil {
		return 0, err
	}
	var size [4]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return 0, err
	}
	return io.CopyN(io.Discard, c, int64(binary.BigEndian.Uint32(size[:])))
}
