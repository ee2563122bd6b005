package client

import (
	"bytes"
	"context"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/account"
)

// A handedOver is a Conn whose connection DialContext has returned. It implements [account.Login].
type handedOver struct{ *Conn }

// handOver gives up the connection. If its session expires, a proxy that dials with ctx can renew it.
func (c *Conn) handOver(ctx context.Context) {
	if c.session.renewAt.IsZero() {
		return
	}
	// A proxy keeps c for each of its clients, so c keeps only what a login needs.
	c.reader = nil
	c.served = map[fastcodec.APIKey]versionSet{
		fastcodec.SaslHandshake:    c.served[fastcodec.SaslHandshake],
		fastcodec.SaslAuthenticate: c.served[fastcodec.SaslAuthenticate],
	}
	account.Offer(ctx, c.conn, handedOver{c})
}

func (c handedOver) Due() bool { return c.session.due() }

func (c handedOver) Renew(ctx context.Context, relay account.Exchange) error {
	c.relay = relay
	return c.reauthenticate(ctx)
}

// Expire fails the connection early, since a broker would keep it open, and drop the first request after the
// session's end. Reading fails too, so that a relay disconnects an idle producer before it sends records with acks 0.
func (c handedOver) Expire() {
	end, socket := c.session.renewAt, c.socket
	if c.conn.SetDeadline(end) != nil { // an SSH channel has no deadlines
		time.AfterFunc(time.Until(end), func() { socket.Close() })
	}
}

// relayed is like exchange, for a connection that a proxy reads and writes. It has no timeout: the
// requests of the proxy's client wait for a paused broker however long, and so must the login before them.
func (c *Conn) relayed(out []byte) (fastcodec.Frame, error) {
	in, err := c.relay(out)
	if err != nil {
		return fastcodec.Frame{}, err
	}
	return fastcodec.NewReader(bytes.NewReader(in), c.limits).Next()
}
