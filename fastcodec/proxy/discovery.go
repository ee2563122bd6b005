// How a Server learns where brokers and controllers are, without waiting for a client to ask.

package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	kafka "github.com/kafkawire/kafkawire/fastcodec/client"
)

// rediscoverAfter is the minimum time between rounds that clients cause. It is also how long
// a dial takes before the Server asks whether the node has moved.
const rediscoverAfter = time.Second

// maxOwnResponse bounds the responses to requests of the Server itself, in bytes.
const maxOwnResponse = 16 << 20

// discovery lets connections ask for a round, and share its result.
type discovery struct {
	wanted chan struct{}
	next   atomic.Pointer[discoveryRound] // hasn't begun
}

type discoveryRound struct {
	done chan struct{}
	err  error // set before done is closed
}

func (d *discovery) init() {
	d.wanted = make(chan struct{}, 1)
	d.begin()
}

// begin returns the next round, and makes a new one the next.
func (d *discovery) begin() *discoveryRound {
	select {
	case <-d.wanted:
	default:
	}
	return d.next.Swap(&discoveryRound{done: make(chan struct{})})
}

// request asks for another round, and returns it.
func (d *discovery) request() *discoveryRound {
	round := d.next.Load()
	select {
	case d.wanted <- struct{}{}:
	default:
	}
	return round
}

// discover opens the listeners of all nodes, to which clients of an earlier Server may come
// back, and keeps their addresses current until the Server ends. It calls no edits.
func (s *Server) discover() {
	logged := map[string]string{}
	warn := func(text string, err error) {
		if err != nil && err.Error() != logged[text] && s.ctx.Err() == nil {
			s.options.Logger.Warn(text, "error", err)
		}
		logged[text] = fmt.Sprint(err)
	}
	var requested time.Time
	failure := "brokers not known yet"
	for pause := 50 * time.Millisecond; ; {
		round := s.discovery.begin()
		var controllers error
		round.err, controllers = s.askNodes()
		close(round.done)
		warn(failure, round.err)
		warn("controllers not known", controllers)
		switch {
		case round.err != nil:
			pause = min(2*pause, 5*time.Second)
		case controllers != nil: // the cluster may never allow the question
			pause = min(2*pause, tidyEvery)
		default:
			pause, failure = tidyEvery, "addresses of brokers not refreshed"
		}
		select {
		case <-time.After(pause):
		case <-s.discovery.wanted:
			s.sleep(rediscoverAfter - time.Since(requested))
			requested = time.Now()
		case <-s.ctx.Done():
		}
		if s.ctx.Err() != nil {
			return
		}
	}
}

// askNodes asks a bootstrap broker for the brokers and, if they have ports, the controllers.
func (s *Server) askNodes() (brokers, controllers error) {
	c, err := anyBootstrap(s.ctx, s, s.askBrokers)
	if err != nil {
		return err, nil
	}
	defer c.Close()
	brokers = s.learnBrokers(&c.metadata)
	if s.options.Controllers != (PortRange{}) {
		controllers = s.askControllers(c.Conn)
	}
	return brokers, controllers
}

// An informant is a connection to a broker that has named the others.
type informant struct {
	*kafka.Conn
	metadata metadata.Response
}

func (s *Server) askBrokers(ctx context.Context, address string) (*informant, error) {
	conn, err := s.dial(ctx, address)
	if err != nil {
		return nil, err
	}
	var c informant
	c.Conn, err = kafka.New(ctx, conn, kafka.Options{Timeout: s.options.DialTimeout, MaxResponse: maxOwnResponse, NoAPIVersions: true})
	if err != nil {
		return nil, err
	}
	const version = 2 // the first with a cluster id, which all brokers have
	req := metadata.NewRequestData()
	req.Topics, req.AllowAutoTopicCreation = []metadata.RequestTopicData{}, true // no topics; old versions can't say false
	if err := c.DoVersion(ctx, version, &req, &c.metadata); err != nil {
		c.Close()
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	return &c, nil
}

func (s *Server) learnBrokers(m *metadata.Response) error {
	s.cluster.response(m.ClusterID(), nil)
	var missing []target
	for b := range m.Brokers().All() {
		at := nodeListener{node: b.NodeID()}
		if at.node >= 0 && len(b.Host()) > 0 && s.listeners.find(at, b.Host(), b.Port()) == nil {
			missing = append(missing, target{at, address{string(b.Host()), b.Port()}})
		}
	}
	return s.listeners.add(missing)
}

func (s *Server) askControllers(c *kafka.Conn) error {
	const version = 2 // the first with addresses (KIP-853)
	req := describequorum.NewRequestData()
	req.AddPartition([]byte("__cluster_metadata"), 0)
	var resp describequorum.Response
	if err := c.DoVersion(s.ctx, version, &req, &resp); err != nil {
		return err
	}
	if resp.Nodes().Len() == 0 {
		return fmt.Errorf("DescribeQuorum names no node: error code %v", resp.ErrorCode())
	}
	_, err := s.quorum(resp.Body(), version)
	return err
}

var (
	errNotMoved  = errors.New("the node has not moved")
	errCannotAsk = errors.New("the proxy has no login to ask for the brokers")
	errStandIn   = errors.New("broker not reachable, and no other can answer for it")
)

// dialNode connects a client to a node that was last seen at an address. Many clients never
// return to their bootstrap address (KIP-1102), so the Server has to notice a move itself.
func (s *Server) dialNode(ctx context.Context, c *conn, l *listener, last *address) (net.Conn, error) {
	conn, winner, errs := firstOf(2, rediscoverAfter, func(i int) (net.Conn, error) {
		if i == 0 {
			return s.dial(ctx, last.String())
		}
		return s.dialMoved(ctx, l, last)
	})
	if winner >= 0 {
		return conn, nil
	}
	if l.controller != "" || errs[1] == errNotMoved || errors.Is(errs[0], errLoop) {
		return nil, errs[0]
	}
	// Only the client can ask. Another broker stands in for that, and its response tells the
	// Server the new address.
	conn, err := s.dialBootstrap(ctx)
	if err != nil {
		return nil, errs[0]
	}
	s.log.error(slog.LevelWarn, c.client, "broker not reachable", errs[0])
	c.session.node, c.session.anyNode, c.session.standIn = -1, true, true
	s.mu.Lock()
	s.guests[c] = l.node
	s.mu.Unlock()
	return conn, nil
}

// dialMoved asks where a node is, and connects to it if that isn't the last address.
func (s *Server) dialMoved(ctx context.Context, l *listener, last *address) (net.Conn, error) {
	err := errCannotAsk
	if !s.options.SASL {
		round := s.discovery.request()
		select {
		case <-round.done:
			err = cmp.Or(round.err, errNotMoved)
		case <-s.ctx.Done():
			return nil, s.ctx.Err()
		}
	}
	if now := l.upstream.Load(); now != nil && *now != *last {
		return s.dial(ctx, now.String())
	}
	return nil, err
}

// findsBrokers reports whether clients use an API to log in and find the brokers. A stand-in
// gets no others: its groups or log directories would pass for those of the missing broker.
func findsBrokers(key fastcodec.APIKey) bool {
	switch key {
	case fastcodec.APIVersions, fastcodec.SaslHandshake, fastcodec.SaslAuthenticate, fastcodec.GetTelemetrySubscriptions,
		fastcodec.Metadata, fastcodec.DescribeCluster, fastcodec.FindCoordinator, fastcodec.DescribeTopicPartitions:
		return true
	}
	return false
}
