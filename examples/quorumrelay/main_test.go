package main

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func int32Of(n int) string { return string(binary.BigEndian.AppendUint32(nil, uint32(n))) }

func withSize(payload string) string { return int32Of(len(payload)) + payload }

// request returns a frame with a null client id.
func request(key, version, id int, rest string) string {
	return withSize(int32Of(key<<16|version) + int32Of(id) + "\xff\xff" + rest)
}

func response(id int, rest string) string { return withSize(int32Of(id) + rest) }

var (
	acks0    = request(0, 3, 9, "\xff\xff\x00\x00records")
	metadata = request(3, 0, 1, "body")
)

// overflow is a number of requests that don't fit the relay's queue.
const overflow = 10 * maxInFlight

func listen(t *testing.T) net.Listener {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { l.Close() })
	return l
}

// start relays conn, and returns the broker's end and the result of relay.
func start(t *testing.T, conn net.Conn, addresses *rewrite.Rewriter) (net.Conn, <-chan error) {
	l := listen(t)
	ended := make(chan error, 1)
	go func() { ended <- relay(conn, l.Addr().String(), addresses) }()
	broker := must(l.Accept())
	t.Cleanup(func() { broker.Close() })
	return broker, ended
}

func expect(t *testing.T, r io.Reader, want string) {
	t.Helper()
	got := make([]byte, len(want))
	n, err := io.ReadFull(r, got)
	if string(got[:n]) != want {
		t.Fatalf("got %.60x, %v; want %.60x", got[:n], err, want)
	}
}

func expectEnd(t *testing.T, r io.Reader) {
	t.Helper()
	if rest, _ := io.ReadAll(r); len(rest) > 0 {
		t.Fatalf("got %.60x, want the end", rest)
	}
}

func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestHalfClosedClientGetsAllResponsesUntouched(t *testing.T) {
	l := listen(t)
	client := must(net.Dial("tcp", l.Addr().String()))
	defer client.Close()
	broker, ended := start(t, must(l.Accept()), nil)
	const unsupported = "\x00\x23\x00\x00\x00\x01\x00\x12\x00\x00\x00\x02" // ApiVersions' error, at v0
	var requests, responses string
	for _, pair := range [][2]string{
		{request(18, 3, 1, "\x00body"), response(1, unsupported)},
		{request(18, 99, 2, "\x00body"), response(2, unsupported)},
		{acks0, ""},
		{request(9999, 0, 3, "body"), response(3, "unknown API")},
		{request(3, 99, 4, "body"), response(4, "unknown version")},
		{request(0, 3, 5, "\xff\xff\x00\x01records"), response(5, "acks 1")},
	} {
		requests += pair[0]
		responses += pair[1]
	}
	io.WriteString(client, requests)
	client.(*net.TCPConn).CloseWrite()
	expect(t, broker, requests)
	expectEnd(t, broker)
	io.WriteString(broker, responses)
	broker.Close()
	expect(t, client, responses)
	expectEnd(t, client)
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// leftClient has sent its requests and exited.
type leftClient struct {
	net.Conn
	requests io.Reader
}

func (c leftClient) Read(p []byte) (int, error) { return c.requests.Read(p) }
func (leftClient) Write([]byte) (int, error)    { return 0, io.ErrClosedPipe }
func (leftClient) Close() error                 { return nil }

func TestDeepPipelineArrivesAfterTheClientHasLeft(t *testing.T) {
	broker, ended := start(t, leftClient{requests: strings.NewReader(strings.Repeat(metadata+acks0, overflow))}, nil)
	for range overflow {
		expect(t, broker, metadata+acks0)
		io.WriteString(broker, response(1, "body"))
	}
	expectEnd(t, broker)
	broker.Close()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func TestBrokerClosesWhileTheQueueIsFull(t *testing.T) {
	client, conn := net.Pipe()
	broker, ended := start(t, conn, nil)
	io.WriteString(client, strings.Repeat(metadata, maxInFlight+2))
	expect(t, broker, strings.Repeat(metadata, maxInFlight))
	broker.Close()
	expectEnd(t, client)
	expectError(t, <-ended, "without answering")
}

// A shortWriter fails in the middle of each write, as at a deadline.
type shortWriter struct{ writes int }

func (w *shortWriter) Write(p []byte) (int, error) {
	w.writes++
	return len(p) / 2, io.ErrShortWrite
}

func TestNothingFollowsHalfAResponse(t *testing.T) {
	replies := make(chan fastcodec.ResponseHeaderData, 2)
	replies <- fastcodec.ResponseHeaderData{CorrelationID: 1}
	replies <- fastcodec.ResponseHeaderData{CorrelationID: 2}
	var client shortWriter
	err := forwardResponses(&client, strings.NewReader(response(1, "")+response(2, "")), replies, logLag, new(editor).response)
	if err != io.EOF || client.writes != 1 {
		t.Errorf("got %d writes and %v, want 1 and EOF", client.writes, err)
	}
}

func TestBadResponseEndsTheConnection(t *testing.T) {
	for _, c := range []struct{ request, response, want string }{
		{metadata, response(2, ""), "correlation id 2, want 1"},
		{metadata, withSize("\x00"), "CorrelationId: needs 4 bytes"},
		{acks0, response(9, ""), "nobody asked for"},
		{request(55, 2, 1, "\x00"), response(1, "\x00\x00"), "DescribeQuorum response v2: ErrorCode"},
		{request(55, 99, 1, "\x00"), response(1, "\x00"), "DescribeQuorum response v99: unsupported version"},
	} {
		client, conn := net.Pipe()
		broker, ended := start(t, conn, nil)
		io.WriteString(client, c.request)
		expect(t, broker, c.request)
		io.WriteString(broker, c.response)
		expectEnd(t, client)
		expectEnd(t, broker)
		expectError(t, <-ended, c.want)
	}
}

func TestBadRequestEndsTheConnectionAfterEarlierOnes(t *testing.T) {
	for bad, want := range map[string]string{
		withSize("\x00"):          "RequestApiKey: needs 2 bytes",
		request(0, 99, 2, "body"): "acks of a Produce v99 request",
	} {
		client, conn := net.Pipe()
		broker, ended := start(t, conn, nil)
		io.WriteString(client, metadata+bad)
		expect(t, broker, metadata)
		expectEnd(t, broker)
		io.WriteString(broker, response(1, "body"))
		broker.Close()
		expect(t, client, response(1, "body"))
		expectEnd(t, client)
		expectError(t, <-ended, want)
	}
}
