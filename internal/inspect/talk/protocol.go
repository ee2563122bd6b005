// Which protocol a connection speaks.

package talk

import (
	"bytes"
	"encoding/binary"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/tap"
	"github.com/kafkawire/kafkawire/internal/inspect/identify"
)

const (
	beginEnough = 12 // bytes that tell what a client speaks
	beginKept   = 64 // bytes to show

	noRequest = "no Kafka request"
)

// recognize keeps the first bytes of one side, and notes if they aren't Kafka's.
func (c *conn) recognize(side int, b []byte) {
	s := &c.sides[side]
	before := s.begin
	s.begin = append(s.begin, b[:min(len(b), beginKept-len(s.begin))]...)
	switch {
	case side == fromBroker:
		c.route.tls = c.route.tls || c.tls != nil && isRecord(s.begin)
	case c.tls != nil || c.heard || c.other != "":
	case c.whole && (isRecord(s.begin) || isOldHello(s.begin)) || isWholeHello(s.begin, len(b)):
		c.tls = new(handshake)
		c.tls.take(side, before)
	case c.whole && len(s.begin) >= beginEnough:
		c.other = protocolOf(s.begin)
	}
}

// isWholeHello reports whether a segment of n bytes is a ClientHello, by its beginning.
func isWholeHello(b []byte, n int) bool {
	return len(b) > recordHeader && isRecord(b) && b[0] == recordHandshake && b[recordHeader] == 1 && recordHeader+int(binary.BigEndian.Uint16(b[3:])) == n
}

// protocolOf returns what a client has sent, if it can't be a request.
func protocolOf(begin []byte) string {
	if what, _ := identify.Protocol(begin); what != "" {
		return what
	}
	if len(begin) < 8 || isRequest(begin) || begin[4] == 0x60 { // a GSSAPI token
		return ""
	}
	if begin[0] == 0 && begin[4] < 0x40 && (begin[6] < 4 || begin[6] == 0xff) { // perhaps of an unknown API or version
		return ""
	}
	return noRequest
}

// hear decides by the first message of a connection whether it is Kafka's. Other protocols begin
// with a size and small numbers, too. So at an unknown port, a request needs a client id or must be
// flawless.
func (c *conn) hear(m *tap.Message) bool {
	port := c.Broker.Port()
	known := c.t.isBroker(port) || !c.Broker.IsValid()
	if !m.Request {
		c.heard = known && (!c.whole || c.sides[fromClient].lostEnd > 0 || !c.sides[fromClient].seen)
		return c.heard
	}
	readable := m.Key.HasVersion(m.Version) || m.Key == fastcodec.APIVersions
	flawless := m.Key.HasVersion(m.Version) && m.Err == nil && c.read(m).trailing == 0
	if c.heard = flawless || known && readable || isName([]byte(m.ClientID)) && (known || readable); c.heard {
		c.t.brokers[port] = true
	} else {
		c.other = noRequest
	}
	return c.heard
}

// isRequest reports whether b begins with the size, key and version of a request.
func isRequest(b []byte) bool {
	if len(b) < 8 {
		return false
	}
	key, version := fastcodec.APIKey(binary.BigEndian.Uint16(b[4:])), int16(binary.BigEndian.Uint16(b[6:]))
	return b[0] < 0x40 && (key.HasVersion(version) || key == fastcodec.APIVersions && version > 0)
}

// hasClientID reports whether the request in b has a client id.
func hasClientID(b []byte) bool {
	_, _, _, id, _ := fastcodec.PeekRequest(b[fastcodec.SizePrefix:])
	return isName(id)
}

// isResponse reports whether b begins with a response that only looks like a request. A small
// correlation id reads as the key and version of Produce, and a topic's name as a client id.
func isResponse(b []byte) bool {
	// Within this many bytes, a Produce request reaches its records. Before them, it can pass for a response.
	const enough = 512
	payload, _, missing, err := fastcodec.Limits{Frame: maxFrame}.Split(b)
	if err != nil || missing > 0 && len(b) < enough {
		return false
	}
	if missing > 0 {
		return likeliest(identify.Known{}, b[fastcodec.SizePrefix:], missing).Response
	}
	request := likeliest(identify.Known{Request: true}, payload, 0)
	if request.Whole {
		return false
	}
	// Large offsets and timestamps would make a response less likely than a malformed Produce request.
	ruledOut := request.Key == fastcodec.Produce && !identify.ReachesRecords(payload, len(payload), request.Version)
	return likeliest(identify.Known{Response: ruledOut}, payload, 0).Whole
}

// likeliest returns the most likely reading of a payload, of any API and version, or the zero value.
func likeliest(kind identify.Known, payload []byte, missing int) identify.Reading {
	kind.Key, kind.Version = fastcodec.NoAPI, fastcodec.NoVersion
	r := identify.Reader{Known: kind}
	if all := r.Read(payload, len(payload)+missing); len(all) > 0 {
		return all[0]
	}
	return identify.Reading{}
}

func isName(id []byte) bool {
	return len(id) > 0 && !bytes.ContainsFunc(id, func(r rune) bool { return r < ' ' })
}

// The beginnings of the two versions of a PROXY protocol header.
const (
	proxyV1 = "PROXY "
	proxyV2 = "\r\n\r\n\x00\r\nQUIT\n"
)

// cutProxyHeader removes the header that a load balancer can send first. Some servers expect it.
func cutProxyHeader(b []byte) (rest []byte, found bool) {
	if bytes.HasPrefix(b, []byte(proxyV1)) {
		_, rest, _ = bytes.Cut(b, []byte("\r\n"))
		return rest, true
	}
	if bytes.HasPrefix(b, []byte(proxyV2)) && len(b) >= 16 {
		return b[min(len(b), 16+int(binary.BigEndian.Uint16(b[14:]))):], true
	}
	return b, false
}
