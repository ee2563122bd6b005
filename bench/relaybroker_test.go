package main

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
)

// A relayBroker is the broker to which a relay connects. It keeps the connections that carry a
// load apart from those of introduceTopics, and those that a proxy.Server opens for itself.
type relayBroker struct {
	address *net.TCPAddr
	clients chan net.Conn // those with a load
	ended   chan struct{}
}

// startRelayBroker starts a broker on loopback. It ends with the test.
func startRelayBroker(t testing.TB, secure bool) *relayBroker {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	if secure {
		config := selfSigned()
		config.DynamicRecordSizingDisabled = true // like Java, it fills its records from the start
		l = tls.NewListener(l, config)
	}
	b := &relayBroker{l.Addr().(*net.TCPAddr), make(chan net.Conn), make(chan struct{})}
	t.Cleanup(func() {
		l.Close()
		close(b.ended)
	})
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return // the test has ended
			}
			go b.admit(conn)
		}
	}()
	return b
}

// admit tells from the first request whose connection it is: only loads have exchangeVersion or a later one.
func (b *relayBroker) admit(conn net.Conn) {
	head := make([]byte, 8) // size, key and version
	if _, err := io.ReadFull(conn, head); err != nil {
		conn.Close()
		return
	}
	conn = peekedConn{conn, io.MultiReader(bytes.NewReader(head), conn)}
	if binary.BigEndian.Uint16(head[6:]) < exchangeVersion {
		answerAll(conn, b.answerMetadata)
		return
	}
	select {
	case b.clients <- conn:
	case <-b.ended:
		conn.Close()
	}
}

// A peekedConn gives the bytes that were already read from it once more.
type peekedConn struct {
	net.Conn
	all io.Reader
}

func (c peekedConn) Read(p []byte) (int, error) { return c.all.Read(p) }

// answerMetadata says that this is the only broker. Without an answer, a proxy.Server would ask again while it is
// measured. At namesVersion, it also lists the topics. Any other request ends its connection.
func (b *relayBroker) answerMetadata(out, frame []byte) ([]byte, error) {
	h, _, err := fastcodec.ParseRequest(frame[fastcodec.SizePrefix:])
	if err != nil || h.Key() != fastcodec.Metadata {
		return nil, io.EOF
	}
	d := metadata.NewResponseData()
	d.Brokers = []metadata.ResponseBrokerData{{Host: []byte(b.address.IP.String()), Port: int32(b.address.Port)}}
	if h.Version() == namesVersion {
		d.Topics = topicsByID()
	}
	return fastcodec.AppendResponse(out, h.Reply(), &d)
}

// replay answers each request of a load with the response that has its correlation id.
func (b *relayBroker) replay(responses map[int32][]byte) {
	answer := func(out, frame []byte) ([]byte, error) {
		return append(out, responses[int32(binary.BigEndian.Uint32(frame[8:]))]...), nil
	}
	for {
		select {
		case conn := <-b.clients:
			go answerAll(conn, answer)
		case <-b.ended:
			return
		}
	}
}

// answerAll serves a connection until the relay has ended, or answer fails.
func answerAll(conn net.Conn, answer func(out, frame []byte) ([]byte, error)) {
	defer conn.Close()
	serveInPlace(conn, nil, answer)
}
