package talk_test

import (
	"bufio"
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/inspect/talk"
	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// otherBroker has a port that a Talk doesn't know.
const otherBroker = "10.0.0.2:22092"

// produceOrders is a Produce v3 request with 600 bytes of records.
var produceOrders = request(fastcodec.Produce, 3, "me", []byte("\xff\xff\x00\x01\x00\x00\x75\x30\x00\x00\x00\x01"),
	text("orders"), []byte("\x00\x00\x00\x01"+zeros(6)+be16(600)+zeros(600)))

// ordersProduced returns a Produce v3 response. It begins like a Produce v7 request of the client "orders".
func ordersProduced(partitions int) []byte {
	body := "\x00\x00\x00\x01" + string(text("orders")) + zeros(2) + be16(partitions)
	for i := range partitions {
		body += zeros(2) + be16(i) + zeros(8) + be16(1000+i) + strings.Repeat("\xff", 8)
	}
	return response([]byte(body + zeros(4)))
}

// brokersIn returns the broker of each connection that is reported for packets.
func brokersIn(t *testing.T, packets [][]byte) (brokers []string) {
	t.Helper()
	reader := talk.Talk{Ended: func(c *talk.Conn) { brokers = append(brokers, c.Broker.String()) }}
	if err := reader.ReadPackets(bufio.NewReader(bytes.NewReader(pcapOf(packets)))); err != nil {
		t.Fatal(err)
	}
	return brokers
}

func TestResponseDoesNotMakeItsSenderAClient(t *testing.T) {
	at := time.Unix(1e9, 0)
	for name, first := range map[string][]byte{
		"one":                 ordersProduced(1),
		"two in a segment":    slices.Concat(ordersProduced(1), ordersProduced(2)),
		"one in two segments": ordersProduced(100),
		"with large numbers":  response([]byte("\x00\x00\x00\x01"), text("orders"), []byte("\x00\x00\x00\x01"+zeros(6)+strings.Repeat("\x7f", 20))),
	} {
		var c talktest.Capture
		x := c.Join("10.0.0.1:40000", otherBroker)
		x.Say(at, true, first)
		x.Say(at, false, produceOrders)
		x.Say(at, true, ordersProduced(1))
		x.Close(at, false)
		expect(t, name, transcript(written(t, &c)), "Produce v3 at 0s 648>50")
	}
}

func TestFirstRequestIsFoundWhereverItsPacketEnds(t *testing.T) {
	const packetHeaders, requestHeader = 54, 16
	// With the correlation id 1, and zeros for its body, this request would be a Produce response.
	metadata := withByte(request(fastcodec.Metadata, 1, "me", []byte{0, 0, 0, 1}, text("ab")), 11, 1)
	for _, first := range [][]byte{produceOrders, metadata} {
		for n := requestHeader; n <= len(first); n++ {
			for name, segment := range map[string]int{"split": n, "cut": len(first)} {
				c := talktest.Capture{Cut: func() int { return segment }}
				c.Join("10.0.0.1:40000", otherBroker).Say(time.Unix(1e9, 0), false, first)
				packets := packetsOf(written(t, &c))
				packets[0] = packets[0][:packetHeaders+n]
				if got := brokersIn(t, packets); !slices.Equal(got, []string{otherBroker}) {
					t.Errorf("%s after %d of %d bytes: the brokers are %v", name, n, len(first), got)
				}
			}
		}
	}
}

// With 3 trailing bytes, as librdkafka sends them, this request also has the form of an AllocateProducerIds response.
func TestFirstRequestIsFoundWithTrailingBytes(t *testing.T) {
	var c talktest.Capture
	all := request(fastcodec.Metadata, 12, "client", []byte(zeros(8)))
	c.Join("10.0.0.1:40000", otherBroker).Say(time.Unix(1e9, 0), false, all)
	if got := brokersIn(t, packetsOf(written(t, &c))); !slices.Equal(got, []string{otherBroker}) {
		t.Errorf("the brokers are %v", got)
	}
}

func TestNoStartSwapsClientAndBroker(t *testing.T) {
	// Each connection is read alone, since another one would reveal the broker's port.
	conns := map[string][]frame{}
	for name, frames := range captures(t) {
		for _, f := range frames {
			id := fmt.Sprint(name, ", connection ", f.Conn)
			conns[id] = append(conns[id], f)
		}
	}
	isProduced := func(f frame) bool { return f.response() && fastcodec.APIKey(f.Key) == fastcodec.Produce }
	var versions []int16 // of Produce responses
	for name, frames := range conns {
		if !slices.ContainsFunc(frames, isProduced) && !testenv.Long() {
			continue
		}
		var c talktest.Capture
		x := c.Dial(frames[0].at(), "10.0.0.1:40000", otherBroker)
		lastRequest := 0 // the packet that begins the last one with a client id
		for _, f := range frames {
			key, version, _, id, _ := fastcodec.PeekRequest(f.bytes[fastcodec.SizePrefix:])
			if !f.response() && key.HasVersion(version) && len(id) > 0 {
				lastRequest = len(c.Packets)
			}
			if isProduced(f) {
				versions = append(versions, f.Version)
			}
			x.Say(f.at(), f.response(), f.bytes)
		}
		packets := packetsOf(written(t, &c))
		for start := range packets {
			var want []string
			if start <= lastRequest {
				want = []string{otherBroker}
			}
			if got := brokersIn(t, packets[start:]); !slices.Equal(got, want) {
				t.Errorf("%s, from packet %d: the brokers are %v, want %v", name, start, got, want)
			}
		}
	}
	if slices.Min(versions) >= 9 || slices.Max(versions) <= 9 {
		t.Errorf("the captures have Produce at %v, want versions below and above 9", versions)
	}
}
