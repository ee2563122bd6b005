// How a client learns that its broker is down.

package proxy

import (
	"crypto/tls"
	"errors"
	"net"

	"github.com/kafkawire/kafkawire/internal/unsafeio/sockets"
)

// An outage is an error after which the client's connection is reset. Clients take an orderly close
// of a new connection for a mistake in their TLS or SASL settings, and some, such as franz-go, don't try again.
type outage struct{ error }

func (o outage) Unwrap() error { return o.error }

func isOutage(err error) bool { return errors.As(err, new(outage)) }

var errStandIn = outage{errors.New("broker not reachable, and no other can answer for it")}

// errTurnedAway ends a connection that is drained before it has got past ApiVersions.
var errTurnedAway = outage{net.ErrClosed}

// closeClient closes a client's connection after err, which may be nil.
func closeClient(client net.Conn, err error) {
	if isOutage(err) {
		if secure, ok := client.(*tls.Conn); ok {
			client = sockets.Unwrap(secure.NetConn()) // a close_notify alert would read as an orderly close
		}
		if tcp, ok := client.(interface{ SetLinger(int) error }); ok {
			tcp.SetLinger(0)
		}
	}
	client.Close()
}
