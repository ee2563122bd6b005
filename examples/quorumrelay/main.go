// Command quorumrelay relays connections to one broker, with the codec alone. It logs the voters'
// lag in DescribeQuorum responses, removes their listeners, and forwards all else untouched.
//
// Unlike package proxy, it doesn't replace the addresses in other APIs, so the broker must
// advertise the relay. It also can't relay the raw SASL tokens that follow SaslHandshake v0.
// It ends a connection at a version of Produce or DescribeQuorum that is newer than the codec,
// and if the broker answers a Produce request with acks 0.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
)

const maxInFlight = 64 // enough to keep a broker busy; further requests wait

func main() {
	listen := flag.String("listen", "127.0.0.1:19092", "`ADDRESS` to listen at")
	broker := flag.String("broker", "127.0.0.1:9092", "`ADDRESS` of the broker")
	flag.Parse()
	listener, err := net.Listen("tcp", *listen)
	if err != nil {
		log.Fatal(err)
	}
	for {
		client, err := listener.Accept()
		if err != nil { // for example, too many open files
			log.Print(err)
			time.Sleep(time.Second)
			continue
		}
		go func() {
			if err := relay(client, *broker); err != nil {
				log.Printf("%v: %v", client.RemoteAddr(), err)
			}
		}()
	}
}

// relay connects a client to the broker, and returns when both directions have ended.
func relay(client net.Conn, address string) error {
	broker, err := net.Dial("tcp", address)
	if err != nil {
		client.Close()
		return err
	}
	replies := make(chan fastcodec.ResponseHeaderData, maxInFlight)
	var requestErr error
	go func() {
		defer close(replies)
		requestErr = forwardRequests(broker, client, replies)
		broker.(*net.TCPConn).CloseWrite() // Close could lose what the broker hasn't read yet
	}()
	responseErr := forwardResponses(client, broker, replies, logLag)
	if responseErr == io.EOF && len(replies) > 0 {
		responseErr = errors.New("the broker closed the connection without answering")
	}
	client.Close()
	broker.Close()
	for range replies { // unblocks the goroutine if the queue is full, and waits for it
	}
	return errors.Join(failure("requests", requestErr), failure("responses", responseErr))
}

// failure adds the direction to err, or returns nil if a connection was merely closed.
func failure(direction string, err error) error {
	if err == io.EOF || errors.Is(err, net.ErrClosed) {
		return nil
	}
	return fmt.Errorf("forwarding %s: %w", direction, err)
}

// forwardRequests forwards requests, and queues the header of each response to expect.
func forwardRequests(broker io.Writer, client io.Reader, replies chan<- fastcodec.ResponseHeaderData) error {
	frames := fastcodec.NewReader(client, fastcodec.Limits{})
	for {
		frame, err := frames.Next()
		if err != nil {
			return err
		}
		h, _, err := fastcodec.ParseRequest(frame.Payload())
		if err != nil {
			return err
		}
		acks, ok := fastcodec.PeekProduceAcks(frame.Payload())
		if h.Key() == fastcodec.Produce && !ok {
			return fmt.Errorf("can't read the acks of a Produce v%d request", h.Version())
		}
		if h.Key() != fastcodec.Produce || acks != 0 { // acks 0 gets no response
			replies <- *h.Reply() // before the write, since the broker may answer at once
		}
		if _, err := broker.Write(frame.Bytes()); err != nil {
			return err
		}
		frame.Release()
	}
}

// forwardResponses pairs each response with the oldest queued header. It passes DescribeQuorum
// responses to inspect, and removes their listeners.
func forwardResponses(client io.Writer, broker io.Reader, replies <-chan fastcodec.ResponseHeaderData,
	inspect func(*describequorum.Response)) error {
	var resp describequorum.Response
	var data describequorum.ResponseData
	var out fastcodec.Encoder
	frames := fastcodec.NewReader(broker, fastcodec.Limits{})
	for {
		frame, err := frames.Next()
		if err != nil {
			return err
		}
		if len(replies) == 0 {
			return errors.New("got a response that nobody asked for")
		}
		reply := <-replies
		h, body, err := fastcodec.ParseResponse(frame.Payload(), reply.Key, reply.Version)
		if err != nil {
			return err
		}
		if h.CorrelationID() != reply.CorrelationID {
			return fmt.Errorf("got correlation id %d, want %d", h.CorrelationID(), reply.CorrelationID)
		}
		b := frame.Bytes()
		if reply.Key == fastcodec.DescribeQuorum {
			if err := resp.Parse(body, reply.Version); err != nil {
				return err
			}
			inspect(&resp)
			h.CopyTo(&reply) // adds the header's tags, and keeps Key and Version
			resp.BorrowTo(&data)
			for i := range data.Nodes {
				data.Nodes[i].Listeners = nil
			}
			if err := out.Response(&reply, &data); err != nil {
				return err
			}
			b = out.Bytes()
		}
		if _, err := client.Write(b); err != nil {
			client = io.Discard // it has left, but its last records may still be in transit
		}
		out.Release()
		frame.Release()
	}
}

// logLag logs each voter's lag, which is the leader's log end offset minus the voter's.
func logLag(resp *describequorum.Response) {
	for p := range resp.Partitions() {
		end := int64(-1) // unknown, unless a voter is the leader
		for v := range p.CurrentVoters().All() {
			if v.ReplicaID() == p.LeaderID() {
				end = v.LogEndOffset()
			}
		}
		for v := range p.CurrentVoters().All() {
			if v.LogEndOffset() < 0 || v.LogEndOffset() > end {
				log.Printf("voter %d lag unknown", v.ReplicaID())
			} else {
				log.Printf("voter %d lag %d", v.ReplicaID(), end-v.LogEndOffset())
			}
		}
	}
}
