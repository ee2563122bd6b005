package quorum

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describecluster"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/client"
)

const (
	pause        = 250 * time.Millisecond // between questions to one node
	maxAddresses = 64                     // up to which peers can add some
)

// Cluster asks a cluster about its quorum. It is for one goroutine.
type Cluster struct {
	Addresses []string // of brokers or controllers; those that controllers name are added
	Options   client.Options
	Timeout   time.Duration // for each Describe or Check
	MaxAge    time.Duration // since a replica was caught up, for it to count
}

// answer is the result of asking one address.
type answer struct {
	address     string
	state       *State
	err         error
	leaderless  bool     // the node is there, but has no answer from a leader
	controllers []string // that it knows
}

// Describe returns the leader's view. It asks all addresses at once, so that dead ones cost no
// time. Brokers forward the question to the leader; other controllers name their peers. While
// a node answers but none leads, it goes on until the timeout, as there may be an election.
func (c *Cluster) Describe(ctx context.Context) (*State, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	answers := make(chan answer, max(len(c.Addresses), maxAddresses))
	asking, last := map[string]bool{}, map[string]answer{}
	start := func(address string) {
		if asking[address] {
			return
		}
		asking[address] = true
		_, again := last[address]
		go func() {
			if again {
				sleep(ctx, pause)
			}
			answers <- c.ask(ctx, address)
		}()
	}
	for _, address := range c.Addresses {
		start(address)
	}
	for len(asking) > 0 {
		a := <-answers
		if a.err == nil {
			return a.state, nil
		}
		delete(asking, a.address)
		late := expired(ctx)
		if _, again := last[a.address]; !again || !late { // the timeout says less than an earlier answer
			last[a.address] = a
		}
		if a.leaderless && !late {
			c.learn(a.controllers)
			for _, address := range c.Addresses {
				start(address)
			}
		}
	}
	return nil, c.failure(last)
}

func (c *Cluster) learn(addresses []string) {
	for _, address := range addresses {
		if len(c.Addresses) < maxAddresses && !slices.Contains(c.Addresses, address) {
			c.Addresses = append(c.Addresses, address)
		}
	}
}

func (c *Cluster) failure(last map[string]answer) error {
	var causes []string
	verdict := ""
	for _, address := range c.Addresses {
		causes = append(causes, last[address].err.Error())
		if last[address].leaderless {
			verdict = fmt.Sprintf("no leader answered within %v, so the quorum has no majority or its leader can't be reached: ", c.Timeout)
		}
	}
	return errors.New(verdict + strings.Join(causes, "; "))
}

func (c *Cluster) ask(ctx context.Context, address string) answer {
	conn, err := client.Dial(ctx, address, c.Options)
	if err != nil {
		return answer{address: address, err: err}
	}
	defer conn.Close()
	a := c.describe(ctx, conn)
	if a.address = address; a.err != nil {
		a.err = fmt.Errorf("%s: %w", address, a.err)
	}
	return a
}

func (c *Cluster) describe(ctx context.Context, conn *client.Conn) answer {
	if _, _, ok := conn.Versions(fastcodec.DescribeQuorum); !ok {
		return answer{err: errors.New("the peer doesn't serve DescribeQuorum: the cluster may not use KRaft")}
	}
	req, resp := describequorum.NewRequestData(), describequorum.Response{}
	req.AddPartition([]byte("__cluster_metadata"), 0)
	if err := conn.Do(ctx, &req, &resp); err != nil {
		// A broker keeps the request until there is a leader.
		return answer{err: err, leaderless: errors.Is(err, context.DeadlineExceeded)}
	}
	code := resp.ErrorCode()
	if code == 0 {
		partitions := slices.Collect(resp.Partitions())
		if len(partitions) != 1 {
			return answer{err: fmt.Errorf("DescribeQuorum response has %d partitions, want 1", len(partitions))}
		}
		if code = partitions[0].ErrorCode(); code == 0 && partitions[0].LeaderID() >= 0 {
			return answer{state: newState(partitions[0], c.MaxAge)}
		}
	}
	if code != 0 && code != fastcodec.CodeNotLeaderOrFollower {
		return answer{err: code.Err(), leaderless: code.Retriable()}
	}
	peers, err := controllers(ctx, conn)
	if err != nil {
		return answer{err: fmt.Errorf("not the leader, and names no other controller, so list all in -bootstrap (%w)", err), leaderless: true}
	}
	return answer{err: errors.New("not the leader"), leaderless: true, controllers: peers}
}

// controllers asks a controller for the addresses of all (KIP-919, Kafka 3.7).
func controllers(ctx context.Context, conn *client.Conn) (addresses []string, err error) {
	var resp describecluster.Response
	if err := conn.Do(ctx, &describecluster.RequestData{EndpointType: fastcodec.EndpointController}, &resp); err != nil {
		return nil, err
	}
	for node := range resp.Brokers().All() {
		addresses = append(addresses, net.JoinHostPort(string(node.Host()), strconv.Itoa(int(node.Port()))))
	}
	return addresses, resp.ErrorCode().Err()
}

// expired reports whether ctx has ended. A dial can notice the deadline before ctx does.
func expired(ctx context.Context) bool {
	deadline, _ := ctx.Deadline()
	return ctx.Err() != nil || time.Until(deadline) <= 0
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
