// Package logintest checks the logins of clients, and those of the proxy's own account, through the exported API.
// The network is in memory, and time is simulated.
package logintest

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/login"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

const front = "10.9.0.1:9092" // where clients connect first

// portFor returns the Server's address for a broker.
func portFor(node int) string { return fmt.Sprint("10.9.0.1:", 19100+node) }

// brokerAt returns a broker's own address.
func brokerAt(node int) string { return fmt.Sprintf("10.0.0.%d:9092", node) }

// A list has lines from several goroutines.
type list struct {
	mu    sync.Mutex
	lines []string
}

func (l *list) add(line string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, line)
}

func (l *list) Write(p []byte) (int, error) {
	l.add(string(p))
	return len(p), nil
}

// with returns the lines that contain part, once all goroutines wait.
func (l *list) with(part string) []string {
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.lines), func(line string) bool { return !strings.Contains(line, part) })
}

// A rig is a network with the brokers 1 and 2, and a Server whose only bootstrap broker is 1.
type rig struct {
	*testing.T
	brokertest.Network
	// broker is the pattern for both. They take any token without the word "wrong".
	broker brokertest.Broker
	server *proxy.Server
	log    list // of the Server
	events list // at the brokers, such as "login" and "orders at 2"
}

// run runs a test with a new rig.
func run(t *testing.T, f func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t}
		r.broker.Token = r.checkToken
		t.Cleanup(func() { time.Sleep(time.Hour) }) // for the brokers' waits to end
		f(r)
	})
}

// runAs is like run, for a subtest.
func runAs(t *testing.T, name string, f func(*rig)) {
	t.Run(name, func(t *testing.T) { run(t, f) })
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// want checks how many lines of l contain part.
func (r *rig) want(l *list, n int, part string) {
	r.Helper()
	if got := len(l.with(part)); got != n {
		all := l.with("")
		r.Fatalf("%d lines have %q, want %d; the last are %q", got, part, n, all[max(0, len(all)-10):])
	}
}

// listen calls serve for each connection to an address, until the test ends.
func (r *rig) listen(address string, serve func(net.Conn)) {
	l, err := r.Listen(r.Context(), "tcp", address)
	r.must(err)
	r.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(r.Context(), func() { conn.Close() })
			go serve(conn)
		}
	}()
}

// startBrokers starts copies of r.broker. Its Answer, if set, comes first, and may return nil for the usual response.
func (r *rig) startBrokers(nodes ...int) {
	for _, node := range nodes {
		b, first := r.broker, r.broker.Answer
		b.Answer = func(req brokertest.Request) fastcodec.Appender {
			if first != nil {
				if resp := first(req); resp != nil {
					return resp
				}
			}
			return r.answer(req, node)
		}
		r.listen(brokerAt(node), b.Serve)
	}
}

func (r *rig) checkToken(token string) (challenge string, err error) {
	switch {
	case strings.Contains(token, "wrong"):
		return "", errors.New("invalid credentials")
	case strings.HasPrefix(token, "n,,n="):
		return "r=ab,s=c2FsdA==,i=4096", nil
	}
	r.events.add("login")
	return "", nil
}

var topicIDs = map[string]fastcodec.UUID{"shop.orders": {Hi: 1, Lo: 1}, "billing.orders": {Hi: 2, Lo: 2}}

func (r *rig) answer(req brokertest.Request, node int) fastcodec.Appender {
	switch req.Key() {
	case fastcodec.Produce:
		return r.store(req, node)
	case fastcodec.Fetch:
		var view fetch.Request
		if err := view.Parse(req.Body, req.Version()); err != nil {
			r.Error(err)
		}
		time.Sleep(time.Duration(view.MaxWaitMs()) * time.Millisecond)
		resp := fetch.NewResponseData()
		if view.SessionEpoch() >= 0 {
			resp.SessionID = 7
		}
		return &resp
	}
	resp := metadata.NewResponseData()
	for node := range int32(2) {
		resp.Brokers = append(resp.Brokers, metadata.ResponseBrokerData{NodeID: node + 1, Host: fmt.Append(nil, "10.0.0.", node+1), Port: 9092})
	}
	for name, id := range topicIDs {
		topic := metadata.NewResponseTopicData()
		topic.Topic, topic.TopicID = []byte(name), id
		resp.Topics = append(resp.Topics, topic)
	}
	return &resp
}

// store notes an event for each record.
func (r *rig) store(req brokertest.Request, node int) fastcodec.Appender {
	var view produce.Request
	if err := view.Parse(req.Body, req.Version()); err != nil {
		r.Error(err)
	}
	resp := produce.NewResponseData()
	for p := range view.Partitions() {
		topic := string(p.Topic())
		if topic == "" {
			topic = p.TopicID().String()
		}
		batch, err := records.ParseBatch(p.Records())
		if err != nil {
			r.Error(err)
		}
		for range batch.Count() {
			r.events.add(fmt.Sprint(topic, " at ", node))
		}
		resp.AddPartition(p.Topic(), p.TopicID(), p.Partition())
	}
	if view.Acks() == 0 {
		return nil
	}
	return &resp
}

// start starts both brokers, and the Server.
func (r *rig) start(o proxy.Options) {
	r.startBrokers(1, 2)
	r.startServer(proxy.ServerOptions{Options: o})
}

func (r *rig) startServer(o proxy.ServerOptions) {
	o.Listen, o.Bootstrap, o.Ports = front, []string{brokerAt(1)}, proxy.PortRange{Low: 19100, High: 19105}
	o.ListenFunc, o.Logger = r.Listen, slog.New(slog.NewTextHandler(&r.log, nil))
	if o.DialFunc == nil {
		o.DialFunc = r.Dial
	}
	server, err := proxy.NewServer(o)
	r.must(err)
	r.server = server
	r.must(server.Start())
	r.Cleanup(func() { server.Close() })
}

// logins accepts PLAIN with the password "secret", and any JWT.
func (r *rig) logins() *proxy.Handler { return r.loginsIf(func(string) error { return nil }) }

// loginsIf is like logins, but check has the last word on a user of PLAIN.
func (r *rig) loginsIf(check func(user string) error) *proxy.Handler {
	h, err := login.New(login.Options{
		Lifetime:    time.Hour,
		OAuthBearer: func(*proxy.Session, string) error { return nil },
		Plain: func(_ *proxy.Session, user, password string) error {
			if password != "secret" {
				return errors.New("another password")
			}
			return check(user)
		},
	})
	r.must(err)
	return h
}

func onRequest(key fastcodec.APIKey, f func(*proxy.Request)) *proxy.Handler {
	var h proxy.Handler
	h.HandleRequest(key, f)
	return &h
}

func onResponse(key fastcodec.APIKey, f func(*proxy.Response)) *proxy.Handler {
	var h proxy.Handler
	h.HandleResponse(key, f)
	return &h
}

// producers returns a Handler that lists the principal's name for each Produce request.
func producers(to *list) *proxy.Handler {
	return onRequest(fastcodec.Produce, func(r *proxy.Request) { to.add("<" + r.Session().Principal().Name + ">") })
}

// orders returns a request with n records for the topic "orders".
func orders(acks int16, n int) *produce.RequestData {
	var b records.Builder
	b.Begin(records.NewBatchHeader())
	for range n {
		b.Append(1, nil, []byte("value"))
	}
	req := produce.NewRequestData()
	req.Acks = acks
	req.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).Records, _ = b.Finish()
	return &req
}

func fetchFor(wait time.Duration) *fetch.RequestData {
	req := fetch.NewRequestData()
	req.MaxWaitMs, req.SessionEpoch = int32(wait.Milliseconds()), -1
	return &req
}

func plain(user string) string { return "\x00" + user + "\x00secret" }

func bearer(token string) string { return "n,,\x01auth=Bearer " + token + "\x01\x01" }

// jwt returns a message of OAUTHBEARER whose token has these claims, and a later "exp".
func jwt(claims string) string {
	payload := fmt.Appendf(nil, `{%s,"exp":%d}`, claims, time.Now().Unix()+600)
	return bearer("e30." + base64.RawURLEncoding.EncodeToString(payload) + ".c2ln")
}

// account returns the options with which the proxy logs in.
func (r *rig) account() client.Options {
	return client.Options{SASL: client.Plain("gateway", "secret"), DialFunc: r.Dial}
}

// A wire is a client that can send several requests at once, and bare tokens.
type wire struct {
	net.Conn
	rig         *rig
	reader      *fastcodec.Reader
	correlation int32
}

func (r *rig) connect(address string) *wire {
	r.Helper()
	conn, err := r.Dial(r.Context(), "tcp", address)
	r.must(err)
	return r.wireOn(conn)
}

func (r *rig) wireOn(conn net.Conn) *wire {
	r.Cleanup(func() { conn.Close() })
	return &wire{Conn: conn, rig: r, reader: fastcodec.NewReader(conn, fastcodec.Limits{})}
}

func (w *wire) frame(version int16, req fastcodec.Appender) []byte {
	w.correlation++
	frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: req.APIKey(), Version: version, CorrelationID: w.correlation}, req)
	w.rig.must(err)
	return frame
}

// put sends a request. If that fails, so does the next read.
func (w *wire) put(version int16, req fastcodec.Appender) { w.Write(w.frame(version, req)) }

// read returns the payload of the next frame. It fails the test if nothing at all happens.
func (w *wire) read() ([]byte, error) {
	w.rig.Helper()
	const patience = time.Hour
	began := time.Now()
	w.SetReadDeadline(began.Add(patience))
	frame, err := w.reader.Next()
	if time.Since(began) >= patience {
		w.rig.Fatal("neither a frame nor the end of the connection")
	}
	if err != nil {
		return nil, err
	}
	return frame.Payload(), nil
}

// try sends a request, and returns the body of its response.
func (w *wire) try(version int16, req fastcodec.Appender) ([]byte, error) {
	w.rig.Helper()
	w.put(version, req)
	payload, err := w.read()
	if err != nil {
		return nil, err
	}
	header, body, err := fastcodec.ParseResponse(payload, req.APIKey(), version)
	if err == nil && header.CorrelationID() != w.correlation {
		w.rig.Fatalf("%v gets correlation id %d, want %d", req.APIKey(), header.CorrelationID(), w.correlation)
	}
	return body, err
}

// call is like try, for a request that must be answered.
func (w *wire) call(version int16, req fastcodec.Appender) []byte {
	w.rig.Helper()
	body, err := w.try(version, req)
	if err != nil {
		w.rig.Fatalf("%v gets no response: %v; log: %q", req.APIKey(), err, w.rig.log.with("WARN"))
	}
	return body
}

// produce sends a record, and waits for its response.
func (w *wire) produce() error {
	w.rig.Helper()
	_, err := w.try(9, orders(-1, 1))
	return err
}

// step sends a request of a login, and returns the response's code as an error.
func (w *wire) step(version int16, req fastcodec.Appender) error {
	w.rig.Helper()
	body, err := w.try(version, req)
	if err != nil {
		return err
	}
	return (fastcodec.ErrorCode(body[0])<<8 | fastcodec.ErrorCode(body[1])).Err()
}

// tryLogin logs in after SaslHandshake at a version.
func (w *wire) tryLogin(version int16, mechanism string, tokens ...string) error {
	w.rig.Helper()
	err := w.step(version, &saslhandshake.RequestData{Mechanism: []byte(mechanism)})
	for _, token := range tokens {
		switch {
		case err != nil:
		case version == 0:
			_, err = w.bareToken(token)
		default:
			err = w.step(1, &saslauthenticate.RequestData{AuthBytes: []byte(token)})
		}
	}
	return err
}

// logIn logs in with PLAIN.
func (w *wire) logIn(user string) *wire {
	w.rig.Helper()
	w.rig.must(w.tryLogin(1, "PLAIN", plain(user)))
	return w
}

// bareToken sends a token without a header, and returns the answer.
func (w *wire) bareToken(token string) ([]byte, error) {
	w.rig.Helper()
	frame, err := fastcodec.AppendFrame(nil, []byte(token))
	w.rig.must(err)
	w.Write(frame)
	return w.read()
}
