// The ports of a Server's brokers, which clients remember across its restarts.

package proxy

import (
	"errors"
	"net"
	"strings"
)

// PortRange is a range of ports, both ends included.
type PortRange struct{ Low, High int }

// AnyPorts, as ServerOptions.Ports, gives each broker any free port, which is another one after each start.
// Clients that don't bootstrap again then keep trying the old ports until they are restarted.
var AnyPorts = PortRange{Low: -1, High: -1}

var errPortsMove = errors.New("proxy: brokers would get other ports at each start, and some clients would keep trying the old ones: " +
	"set Ports (-ports), as in 19100-19191, or accept that with AnyPorts (-ports any)")

// PortConflict returns an error while two brokers need the same port of ServerOptions.Ports. The error names
// both, and its cure: an address in Map for the second. Responses that name that broker fail meanwhile, including
// all Metadata. A broker keeps its port for 30 minutes after responses have last named it, or until a restart.
// If ServerOptions.Brokers has such a pair, the Server doesn't start.
//
// The result is nil again once Metadata has no such pair, or a minute after a response last had one.
func (s *Server) PortConflict() error { return s.cluster.Conflict() }

// portsMove reports whether a restart keeps the address of Listen, but changes those that clients are told for the brokers.
func (o *ServerOptions) portsMove() bool {
	_, first, _ := net.SplitHostPort(o.Listen)
	_, told, _ := net.SplitHostPort(strings.TrimSpace(o.Advertise))
	listenStays := strings.Trim(first, "0") != ""
	toldStays := told != "" && !strings.Contains(told, "{port}")
	return listenStays && !toldStays && o.Ports == PortRange{} && len(o.Map) == 0 && !o.SNI
}
