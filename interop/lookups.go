// What the relays of the part "names" send to their brokers.

package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
)

// A lookupCounter counts requests on their way from Links to brokers. A Link's functions don't get its lookups.
type lookupCounter struct {
	byID      atomic.Int64 // lookups of some ids
	lists     atomic.Int64 // lookups of all topics
	continued atomic.Int64 // connections whose first Fetch continues a session of the client "paused"
	malformed atomic.Int64
}

// listen forwards the connections of a new listener to broker, until the listener is closed.
func (c *lookupCounter) listen(broker string) (net.Listener, error) {
	l, err := net.Listen("tcp", clientHost+":0")
	if err != nil {
		return nil, err
	}
	go func() {
		for {
			link, err := l.Accept()
			if err != nil {
				return
			}
			go c.forward(link, broker)
		}
	}()
	return l, nil
}

// forward copies both directions until the broker has closed its connection.
func (c *lookupCounter) forward(link net.Conn, address string) {
	defer link.Close()
	broker, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer broker.Close()
	go func() {
		c.countRequests(io.TeeReader(link, broker))
		broker.(*net.TCPConn).CloseWrite()
	}()
	io.Copy(link, broker)
}

// countRequests reads the requests of one connection to their end.
func (c *lookupCounter) countRequests(r io.Reader) {
	requests := fastcodec.NewReader(r, fastcodec.Limits{})
	fetched := false
	for {
		frame, err := requests.Next()
		if err != nil {
			return
		}
		h, body, err := fastcodec.ParseRequest(frame.Payload())
		switch {
		case err != nil:
		case h.Key() == fastcodec.Metadata && h.ClientID() == nil: // all clients here have an id
			err = c.countLookup(body, h.Version())
		case h.Key() == fastcodec.Fetch && string(h.ClientID()) == pausedClient && !fetched:
			fetched = true
			err = c.countFirstFetch(body, h.Version())
		}
		if err != nil {
			c.malformed.Add(1)
		}
		frame.Release()
	}
}

func (c *lookupCounter) countLookup(body []byte, version int16) error {
	var req metadata.Request
	if err := req.Parse(body, version); err != nil {
		return err
	}
	if req.Topics().IsNull() {
		c.lists.Add(1)
	} else {
		c.byID.Add(1)
	}
	return nil
}

func (c *lookupCounter) countFirstFetch(body []byte, version int16) error {
	var req fetch.Request
	if err := req.Parse(body, version); err != nil {
		return err
	}
	if version > fetchByName && req.SessionEpoch() > 0 && req.Topics().Len() == 0 {
		c.continued.Add(1)
	}
	return nil
}

// judge prints the counts, and returns an error if a Link has listed all topics, or if the counts prove nothing.
func (c *lookupCounter) judge(wantContinued bool) error {
	fmt.Printf("  lookups by id %d, lists of all topics %d, fetch sessions continued on a new connection %d\n",
		c.byID.Load(), c.lists.Load(), c.continued.Load())
	switch {
	case c.lists.Load() > 0:
		return fmt.Errorf("the Links have listed all topics %d times", c.lists.Load())
	case c.malformed.Load() > 0:
		return fmt.Errorf("the Links have sent %d malformed requests", c.malformed.Load())
	case c.byID.Load() == 0:
		return errors.New("no lookup was recognized, so a list wouldn't be either")
	case wantContinued && c.continued.Load() == 0:
		return errors.New("the paused consumer has continued no fetch session on a new connection")
	}
	return nil
}
