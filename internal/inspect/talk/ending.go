package talk

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/tap"
	"github.com/kafkawire/kafkawire/internal/inspect/identify"
)

// clues tell why a connection has ended.
type clues struct {
	whole       bool // the capture has the first packet
	accepted    bool // a packet shows that the broker has accepted the connection
	closed      bool // by closer
	closer      int  // fromClient or fromBroker
	closedAt    time.Time
	reset       bool           // by the broker, as when it closes with unread bytes
	forgotten   bool           // it ended with a reset from a host on the broker's side that doesn't know it
	brokerSent  time.Time      // when the broker last sent its SYN or bytes, before the close
	proxied     bool           // a PROXY protocol header came first
	tls         *handshake     // if the client speaks TLS
	other       string         // what else the client has sent, if it isn't a request
	heard       bool           // the connection is Kafka's
	answered    bool           // a request got its response
	admitted    bool           // one other than ApiVersions did
	versions    [maxKeys]uint8 // by API, the last version that got a response, plus 1
	refusal     string         // why the client couldn't log in
	disagreed   bool           // the broker has refused the version of the last ApiVersions request
	tokens      bool           // SASL tokens follow that aren't in requests
	loggedIn    time.Time
	lifetime    time.Duration // of that login, or 0
	oldLogin    bool          // it was made at a version that tells no lifetime
	badResponse string        // if the last response was broken, how to say so
	oneWay      *Exchange     // the last request, if it gets no response
	lastOneWay  Exchange      // the memory of oneWay
	unanswered  *Exchange     // the first request that got no response until the end
	ending      bool          // the Tap was told that the connection has ended
}

// maxKeys exceeds the API keys of Kafka.
const maxKeys = 128

// learn notes what a response says about the broker and the client.
func (c *conn) learn(m *tap.Message, x *Exchange) {
	c.versions[uint8(x.Key)%maxKeys], c.refusal = uint8(x.Version+1), ""
	switch m.Key {
	case fastcodec.APIVersions:
		c.t.learnVersions(c.Broker, m)
		c.disagreed = len(x.Errors) > 0 && x.all(isStep)
	case fastcodec.Metadata:
		c.learnAddresses(m)
	case fastcodec.SaslHandshake, fastcodec.SaslAuthenticate:
		if len(x.Errors) > 0 {
			c.refuse(m, x.Errors[0])
			return
		}
		if len(c.t.logins) < maxServed {
			c.t.logins[c.Broker] = true
		}
		c.tokens = m.Key == fastcodec.SaslHandshake && m.Version == 0
		c.loggedIn, c.oldLogin = x.At, m.Version == 0
		var resp saslauthenticate.Response
		if m.Key == fastcodec.SaslAuthenticate && resp.Parse(m.Body, m.Version) == nil {
			const forever = 1 << 40 // ms; more could overflow
			c.lifetime = time.Duration(min(resp.SessionLifetimeMs(), forever)) * time.Millisecond
		}
	}
}

// refuse notes why a client couldn't log in.
func (c *conn) refuse(m *tap.Message, e Error) {
	who := c.tap.Login()
	switch {
	case e.Code == fastcodec.CodeSaslAuthenticationFailed:
		c.refusal = "the broker has refused the login"
		if who.Name != "" {
			c.refusal += fmt.Sprintf(" of %q by %s", clip(who.Name, maxName), who.Mechanism)
		}
		if e.Text != "" {
			c.refusal += ": " + e.Text
		}
	case e.Code == fastcodec.CodeUnsupportedSaslMechanism:
		c.refusal = "the broker doesn't support the client's sasl.mechanism"
		var resp saslhandshake.Response
		if resp.Parse(m.Body, m.Version) == nil {
			var names []string
			for name := range resp.Mechanisms().All() {
				names = append(names, string(name))
			}
			c.refusal += ", only " + clip(strings.Join(names, ", "), maxText)
		}
	case e.Code == fastcodec.CodeIllegalSaslState && m.Key == fastcodec.SaslHandshake && c.lossless(fromClient) && !c.admitted:
		c.refusal = "the client tries to log in by SASL, which this port doesn't support: use security.protocol=PLAINTEXT, or another port"
	default:
		c.refusal = "the broker has refused the login: " + e.Code.String()
	}
}

// end reports that the connection has ended.
func (c *conn) end() {
	c.ending = true
	for m := range c.tap.End() {
		c.message(m)
	}
	t, port := c.t, c.Broker.Port()
	t.held -= c.held
	if c.heard {
		client, broker := c.tap.Skipped()
		for side, skipped := range []int64{client, broker} {
			if s := &c.sides[side]; !s.filtered() {
				t.Stats.Unread += int(skipped)
				t.Stats.Missing += int(s.lost)
			}
		}
		if broker > 0 && !c.whole { // the capture may begin inside a response
			t.Stats.BrokerGap = true
		}
		if c.oneSided() {
			t.Stats.OneSided++
		}
	}
	c.principal = c.tap.Principal()
	c.Ending, c.Failed = c.why()
	switch {
	case c.heard || c.Failed && (t.isBroker(port) || t.advertOf(c.route) != nil || c.tls != nil && port == usualTLSPort):
		t.Stats.Translated = t.Stats.Translated || c.translated
		c.number()
		t.ended(c)
	case c.Broker.IsValid():
		o := t.Stats.Others[port]
		if o == nil {
			o = new(Other)
			t.Stats.Others[port] = o
		}
		if o.Conns++; c.Failed && c.tls != nil {
			o.FailedTLS++
			o.Ending = c.Ending
		} else if o.FailedTLS == 0 {
			o.Ending = c.Ending
		}
	}
}

// oneSided reports whether one side has sent something, of which the capture has no packet.
func (c *conn) oneSided() bool {
	client, broker := &c.sides[fromClient], &c.sides[fromBroker]
	return client.seen != broker.seen && (c.whole || min(client.offset, broker.offset) > 0)
}

// why says why the connection has ended, and whether that was because of an error.
//
// A broker closes a connection without saying why, so some diagnoses are certain only with more evidence.
// TLS at a plaintext port needs another client that the address answers in plaintext. A required login needs
// others that log in there. A request that is too large must exceed the broker's default limit.
func (c *conn) why() (text string, failed bool) {
	client := c.sides[fromClient].begin
	if !c.accepted {
		return c.whyNotAccepted()
	}
	if c.forgotten {
		return c.whyForgotten(), true
	}
	proxied := c.proxied || bytes.HasPrefix(client, []byte(proxyV1)) || bytes.HasPrefix(client, []byte(proxyV2))
	switch {
	case proxied && c.closed && c.closer == fromBroker && c.sides[fromBroker].offset == 0:
		return "a load balancer sends a PROXY protocol header, which brokers don't understand: turn it off there", true
	case c.tls != nil:
		return c.whyTLS()
	case !c.heard && (isRecord(client) || len(client) == 0 && isRecord(c.sides[fromBroker].begin)):
		return encrypted, false
	}
	if text := cmp.Or(c.foreign(), c.refusal); text != "" {
		return text, true
	}
	switch {
	case !c.closed:
		return c.stillOpen()
	case c.oneSided():
		return "closed; the capture has only one direction, and doesn't tell by whom", false
	case c.badResponse != "" && (c.closer == fromClient || c.sides[fromBroker].shownEnd > c.sides[fromBroker].offset):
		return fmt.Sprintf("closed by the %s %s", sideNames[c.closer], c.badResponse), true
	case c.closer == fromClient:
		return c.closedByClient()
	}
	if text := c.closedByBroker(); text != "" {
		return "closed by the broker: " + text, true
	}
	return "closed by the broker", false
}

// patience is the shortest wait after which a client is said to have given up.
const patience = time.Second

// whyNotAccepted is why for a connection that was never opened.
func (c *conn) whyNotAccepted() (text string, failed bool) {
	misled := c.misled()
	switch {
	case c.closed && c.closer == fromBroker && misled != "":
		return "refused" + misled, true
	case c.closed && c.closer == fromBroker:
		return "refused: no broker listens at this port", true
	case c.closed || c.t.observedUntil(c.part).Sub(c.First) < patience:
		return "", false // the answer may still arrive
	case misled != "":
		return "no answer" + misled, true
	case c.Last.Sub(c.First) < patience/2: // without an answer, the client would have repeated its SYN
		return "no answer to the first packet was captured; the capture doesn't tell why", true
	}
	return "no answer: the broker is down, or a firewall blocks the connection", true
}

// minIdleTimeout is the shortest silence after which a NAT is taken to drop a connection.
const minIdleTimeout = 10 * time.Second

// whyForgotten explains a reset from a host that doesn't know the connection.
func (c *conn) whyForgotten() string {
	text := "reset by a host that doesn't know the connection"
	timed := c.closedAt.After(c.First) // packets without times hide any silence
	if timed && c.closedAt.Sub(c.brokerSent) < minIdleTimeout {
		text += ": the broker or its host has stopped, or a proxy, NAT or firewall has dropped the connection"
	} else {
		text += ", such as a NAT or load balancer that drops idle connections; " +
			"if this one was idle, lower the client's connections.max.idle.ms to half that host's idle timeout"
	}
	if x := c.unanswered; x != nil {
		return fmt.Sprintf("no response to %v v%d: %s", x.Key, x.Version, text)
	}
	return text
}

// foreign says which side has sent something other than frames, or returns "".
func (c *conn) foreign() string {
	client, broker := &c.sides[fromClient], &c.sides[fromBroker]
	if !c.heard && c.whole {
		if what := cmp.Or(c.other, protocolOf(client.begin)); what != "" {
			return fmt.Sprintf("the client sends %s: %q", what, client.begin)
		}
	}
	if !c.answered && c.whole && len(client.begin) > 0 {
		if isRecord(broker.begin) {
			return "this port speaks TLS, but the client doesn't: use security.protocol=SSL or SASL_SSL, or another port"
		}
		if what, _ := identify.Protocol(broker.begin); what != "" && broker.begin[0] != 0 {
			return fmt.Sprintf("this port isn't a broker's: it sends %s: %q", what, broker.begin)
		}
	}
	// Fewer bytes than a header can be the beginning of a frame, where the capture ends.
	stray := func(side int, from int64) int {
		s := &c.sides[side]
		if n := int(s.offset - max(from, s.shownEnd)); c.atBoundary(side) && !c.lossless(side) && !c.tokens && (c.closed || n >= beginEnough) {
			return n
		}
		return 0
	}
	switch x := c.unanswered; {
	case x != nil && broker.shownEnd == 0 && stray(fromBroker, 0) > 0:
		return fmt.Sprintf("this port sends no Kafka response: %q", broker.begin)
	case x != nil && stray(fromBroker, x.received) > 0:
		return fmt.Sprintf("the broker answers %v v%d with bytes that are no frame", x.Key, x.Version)
	case x == nil && c.heard && c.refusal == "" && stray(fromClient, 0) > 0:
		return "the client sends bytes that are no frame after its last request"
	case !c.heard && stray(fromClient, 0) >= beginEnough && client.begin[4] != 0x60:
		return fmt.Sprintf("the client sends %s: %q", noRequest, client.begin)
	}
	return ""
}

// closedByClient is why for a connection that the client has closed.
func (c *conn) closedByClient() (text string, failed bool) {
	switch x := c.unanswered; {
	case x == nil && c.disagreed && !c.admitted && c.lossless(fromBroker):
		return "closed by the client after UNSUPPORTED_VERSION for ApiVersions, without trying an older version", true
	case x == nil:
	case c.throttledAtClose(x) && c.closedAt.Sub(x.At) > x.Wait+patience: // it can't even send its whole request
		return c.gaveUp(x), true
	case x.unfinished:
		return fmt.Sprintf("closed by the client in the middle of a %v request", x.Key), true
	case isRebalance(x.Key) && c.closedAt.Sub(x.At) < usualRebalance:
	case c.closedAt.Sub(x.At) > x.Wait+patience:
		return c.gaveUp(x), true
	}
	return "closed by the client", false
}

const (
	maxRequest    = 100 << 20 // the default of socket.request.max.bytes
	maxBeforeSasl = 512 << 10 // the default of sasl.server.max.receive.size
	largeRequest  = 64 << 10  // from here on, the size alone is worth a hint
	minLimit      = 1000      // no broker is taken to have a lower one
)

// closedByBroker says which error made the broker close the connection, or returns "".
func (c *conn) closedByBroker() string {
	if c.tokens && c.principal == (tap.Principal{}) && c.lossless(fromBroker) && c.sides[fromClient].offset > c.sides[fromClient].shownEnd {
		return "it has refused the login"
	}
	x := cmp.Or(c.unanswered, c.oneWay)
	if x == nil {
		return ""
	}
	// A broker that refuses a request closes at once.
	prompt := c.closedAt.Sub(x.At) < patience
	switch {
	case x.Answer == OneWay && !prompt:
		return ""
	case x.At.After(c.closedAt) && x.Request < minLimit:
		return fmt.Sprintf("%v v%d was sent after that; the capture doesn't tell why it closed", x.Key, x.Version)
	case x.Request > maxRequest && x.Request > c.route.largest && (x.unfinished || c.reset):
		return tooLarge(x, "")
	}
	if text := c.unserved(x); text != "" && (c.t.served[c.Broker] != nil || x.Answer != OneWay && !x.malformed) {
		return text
	}
	text := fmt.Sprintf("no response to %v v%d", x.Key, x.Version)
	login := x.Key == fastcodec.SaslHandshake || x.Key == fastcodec.SaslAuthenticate
	first := c.lossless(fromClient) && c.lossless(fromBroker) && !c.admitted && !login && x.Key != fastcodec.APIVersions
	switch {
	case x.malformed:
		return x.Fault
	case c.lifetime > 0 && !login && x.At.Sub(c.loggedIn) >= c.lifetime && c.sides[fromBroker].lost == 0: // KIP-368
		return fmt.Sprintf("the SASL session has expired: its lifetime was %v, and the client didn't authenticate again; see connections.max.reauth.ms", c.lifetime)
	case first && c.t.logins[c.Broker]:
		return text + ": clients have to log in at this port; use security.protocol=SASL_PLAINTEXT"
	case prompt && (x.unfinished || c.reset) && x.Request > max(minLimit, c.route.largest):
		text = "it didn't read the whole request; " + tooLarge(x, "probably ")
		if login || first && x.Request > maxBeforeSasl {
			text += ", and sasl.server.max.receive.size for requests before the login"
		}
		return text
	case prompt && x.Request > max(largeRequest, c.route.largest) && x.Answer != OneWay:
		return text + "; the capture doesn't tell why, but it has answered none so large: " + tooLarge(x, "perhaps ")
	case prompt && c.oldLogin && !login && x.At.Sub(c.loggedIn) > patience:
		return text + "; the capture doesn't tell why, but this client can't renew a SASL session; see connections.max.reauth.ms"
	case x.Answer == OneWay:
		return "perhaps because of an error in the last Produce: with acks=0, brokers report errors only by closing the connection"
	case first && prompt:
		return text + "; the capture doesn't tell why, but a listener that requires a SASL login does this"
	}
	return text + "; the capture doesn't tell why, its log may"
}

func tooLarge(x *Exchange, hedge string) string {
	size := fmt.Sprintf("%.1f MB", float64(x.Request)/1e6)
	if x.Request < 1e6 {
		size = fmt.Sprintf("%.1f kB", float64(x.Request)/1e3)
	}
	return fmt.Sprintf("a %v request of %s is %stoo large for it; see socket.request.max.bytes", x.Key, size, hedge)
}
