package talk_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
)

// request returns a request at a version that isn't flexible.
func request(key fastcodec.APIKey, version int16, client string, body ...[]byte) []byte {
	b := binary.BigEndian.AppendUint16(nil, uint16(key))
	b = binary.BigEndian.AppendUint16(b, uint16(version))
	b = append(b, 0, 0, 0, 7) // the correlation id
	return sized(append(fastcodec.AppendString(b, []byte(client)), slices.Concat(body...)...))
}

func response(body ...[]byte) []byte {
	return sized(append([]byte{0, 0, 0, 7}, slices.Concat(body...)...))
}

func sized(payload []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(payload))), payload...)
}

func text(s string) []byte { return fastcodec.AppendString(nil, []byte(s)) }

var (
	askVersions = request(fastcodec.APIVersions, 0, "me")
	askAll      = request(fastcodec.Metadata, 0, "me", []byte{0, 0, 0, 0})
	noTopics    = response(make([]byte, 8))
	// produces is a Produce request of version 1 with one partition without records.
	produces = []byte{0, 1, 0, 0, 0, 9, 0, 0, 0, 1, 0, 1, 't', 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0}
)

// versions is what a broker of Kafka 4 says that it serves.
func versions() []byte {
	data := apiversions.NewResponseData()
	for _, k := range []struct {
		key       fastcodec.APIKey
		low, high int16
	}{{fastcodec.Produce, 0, 13}, {fastcodec.Fetch, 4, 18}, {fastcodec.Metadata, 0, 13}, {fastcodec.APIVersions, 0, 5}} {
		of := apiversions.NewResponseAPIKeyData()
		of.APIKey, of.MinVersion, of.MaxVersion = k.key, k.low, k.high
		data.APIKeys = append(data.APIKeys, of)
	}
	b, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.APIVersions, CorrelationID: 7}, &data)
	if err != nil {
		panic(err)
	}
	return b
}

// player is a connection in which something goes wrong.
type player struct {
	*talktest.Conn
	at time.Time
}

func (p *player) client(b []byte) {
	p.at = p.at.Add(time.Millisecond)
	p.Say(p.at, false, b)
}

func (p *player) broker(b []byte) {
	p.at = p.at.Add(time.Millisecond)
	p.Say(p.at, true, b)
}

// TestEndings: a Talk says in plain words why a connection has ended.
func TestEndings(t *testing.T) {
	login := func(p *player, version int16, mechanism string, answer ...[]byte) {
		p.client(request(fastcodec.SaslHandshake, version, "me", text(mechanism)))
		p.broker(response(answer...))
	}
	accepted := []byte{0, 0, 0, 0, 0, 1, 0, 5, 'P', 'L', 'A', 'I', 'N'}
	for _, test := range []struct {
		name   string
		play   func(p *player) // until the broker closes the connection
		want   string
		failed bool
	}{
		{"TLS at a plaintext port", func(p *player) { p.client([]byte("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03")) },
			"closed by the broker without an answer to the TLS hello; the capture doesn't tell why: a listener without TLS does this, and so does a load balancer without a backend", true},
		{"plaintext at a TLS port", func(p *player) { p.client(askVersions); p.broker([]byte("\x15\x03\x03\x00\x02\x02\x50")) },
			"this port speaks TLS, but the client doesn't: use security.protocol=SSL or SASL_SSL, or another port", true},
		{"HTTP", func(p *player) { p.client([]byte("GET /metrics HTTP/1.1\r\n\r\n")) }, `the client sends an HTTP request: "GET /metrics HTTP/1.1\r\n\r\n"`, true},
		{"SSH", func(p *player) { p.client([]byte("SSH-2.0-OpenSSH_9.2\r\n")) }, `the client sends an SSH greeting: "SSH-2.0-OpenSSH_9.2\r\n"`, true},
		{"Redis", func(p *player) { p.client([]byte("*1\r\n$4\r\nPING\r\n")) }, `the client sends a Redis command: "*1\r\n$4\r\nPING\r\n"`, true},
		{"PROXY protocol", func(p *player) { p.client([]byte("PROXY TCP4 10.0.0.1 10.0.0.2 1 2\r\n")) },
			"a load balancer sends a PROXY protocol header, which brokers don't understand: turn it off there", true},
		{"anything", func(p *player) { p.client([]byte("hello there")) }, `the client sends no Kafka request: "hello there"`, true},
		{"a version that was dropped", func(p *player) {
			p.client(askVersions)
			p.broker(versions())
			p.client(request(fastcodec.Produce, 1, "me", produces))
		},
			"closed by the broker: it doesn't serve Produce v1, only v3 to v13: update the client", true},
		{"a version that Kafka 4 has dropped", func(p *player) { p.client(request(fastcodec.Produce, 1, "me", produces)) },
			"closed by the broker: the capture doesn't tell its versions, but Kafka 4 doesn't serve Produce v1 any more, only v3 and later: update the client", true},
		{"a version that is too new", func(p *player) {
			p.client(askVersions)
			p.broker(versions())
			p.client(request(fastcodec.Metadata, 9999, "me"))
		},
			"closed by the broker: it doesn't serve Metadata v9999, only v0 to v13", true},
		{"no answer", func(p *player) { p.client(askAll); p.broker(noTopics); p.client(askAll) }, "closed by the broker: no response to Metadata v0; the capture doesn't tell why, its log may", true},
		{"acks 0", func(p *player) { p.client(request(fastcodec.Produce, 1, "me", []byte{0, 0}, produces[2:])) },
			"closed by the broker: perhaps because of an error in the last Produce: with acks=0, brokers report errors only by closing the connection", true},
		{"too large", func(p *player) {
			p.client(askAll)
			p.broker(noTopics)
			b := request(fastcodec.Produce, 7, "me", []byte{255, 255}, produces[:21], []byte{7, 0, 0, 0}, make([]byte, 2000))
			binary.BigEndian.PutUint32(b, 120e6)
			p.client(b)
		}, "closed by the broker: a Produce request of 120.0 MB is too large for it; see socket.request.max.bytes", true},
		{"wrong password", func(p *player) {
			login(p, 1, "PLAIN", accepted)
			p.client(request(fastcodec.SaslAuthenticate, 0, "me", fastcodec.AppendBytes(nil, []byte("\x00alice\x00wrong"))))
			p.broker(response([]byte{0, 58}, text("Authentication failed"), make([]byte, 4)))
		}, `the broker has refused the login of "alice" by PLAIN: Authentication failed`, true},
		{"wrong password in a token", func(p *player) { login(p, 0, "PLAIN", accepted); p.client(sized([]byte("\x00alice\x00wrong"))) }, "closed by the broker: it has refused the login", true},
		{"another mechanism", func(p *player) { login(p, 1, "GSSAPI", []byte{0, 33}, accepted[2:]) },
			"the broker doesn't support the client's sasl.mechanism, only PLAIN", true},
		{"no login wanted", func(p *player) { login(p, 1, "PLAIN", []byte{0, 34, 0, 0, 0, 0}) },
			"the client tries to log in by SASL, which this port doesn't support: use security.protocol=PLAINTEXT, or another port", true},
		{"nothing wrong", func(p *player) { p.client(askAll); p.broker(noTopics) }, "closed by the broker", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			for _, segment := range []int{1448, 1} {
				var c talktest.Capture
				c.Cut = func() int { return segment }
				p := &player{c.Dial(time.Unix(1e9, 0), "10.0.0.1:40000", "10.0.0.2:9092"), time.Unix(1e9, 0)}
				test.play(p)
				p.Close(p.at, true)
				l := newListener()
				l.read(t, &c)
				if want := fmt.Sprintf("%s %v", test.want, test.failed); len(l.ended) != 1 || l.ended[0] != want {
					t.Errorf("segments of %d: %q, want %q; %q", segment, l.ended, want, l.said)
				}
			}
		})
	}
}

// TestOtherEndings: those that aren't the broker's doing.
func TestOtherEndings(t *testing.T) {
	start := time.Unix(1e9, 0)
	dial := func(c *talktest.Capture, port int) *talktest.Conn {
		return c.Dial(start, fmt.Sprintf("10.0.0.1:%d", port), "10.0.0.2:9092")
	}
	for _, test := range []struct {
		name string
		play func(c *talktest.Capture)
		want string
	}{
		{"refused", func(c *talktest.Capture) {
			x := dial(c, 1)
			c.Packets = c.Packets[:1]
			x.Reset(start, true)
		}, "refused: no broker listens at this port true"},
		{"no answer", func(c *talktest.Capture) {
			dial(c, 1)
			c.Packets = c.Packets[:1]
			c.Packets = append(c.Packets, c.Packets[0])
			c.Packets[1].At = start.Add(time.Second)
		}, "no answer: the broker is down, or a firewall blocks the connection true"},
		{"closed by the client", func(c *talktest.Capture) {
			x := dial(c, 1)
			x.Say(start, false, askAll)
			x.Say(start, true, noTopics)
			x.Close(start, false)
		}, "closed by the client false"},
		{"gave up", func(c *talktest.Capture) {
			x := dial(c, 1)
			x.Say(start, false, askAll)
			x.Reset(start.Add(30*time.Second), false)
		}, "the client gave up after 30s without a response to Metadata true"},
		{"a login at the port of others", func(c *talktest.Capture) {
			x, y := dial(c, 1), dial(c, 2)
			x.Say(start, false, request(fastcodec.SaslHandshake, 1, "me", text("PLAIN")))
			x.Say(start, true, response(make([]byte, 6)))
			y.Say(start, false, askAll)
			y.Close(start, true)
		}, "closed by the broker: no response to Metadata v0: clients have to log in at this port; use security.protocol=SASL_PLAINTEXT true|false"},
		{"still open", func(c *talktest.Capture) { dial(c, 1).Say(start, false, askAll) }, "false"},
	} {
		var c talktest.Capture
		test.play(&c)
		l := newListener()
		l.read(t, &c)
		if got := strings.Join(l.ended, "|"); got != test.want {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}
