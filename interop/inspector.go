// The inspector stands between clients and the proxy, and looks at every answer that a
// client sees: in its raw bytes for the brokers' host and cluster id, and, read with
// the generic reader, for addresses that aren't the proxy's.

package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/interop/certs"
)

const (
	// Clients are told clientHost, where the inspector is; the proxy listens at the same
	// ports of proxyHost.
	clientHost = "127.0.0.1"
	proxyHost  = "127.0.0.3"
	firstPort  = 29500 // for clients to begin with; the ports for brokers follow
	lastPort   = 29519
	// With TLS, clients are told names below clientName, all with firstPort.
	clientName = "kafka.localhost"
)

// inspector forwards all ports of the proxy, and keeps what it sees.
type inspector struct {
	hidden    [][]byte    // what no answer may contain
	host      string      // the end of the names that clients may see
	tls       *tls.Config // nil without TLS
	listeners []net.Listener
	proxy     *proxy.Proxy
	ctx       context.Context
	cancel    context.CancelFunc

	mu        sync.Mutex
	answers   int
	seen      map[string]int // addresses in answers
	leaks     map[string]int // by API, version and what
	unchecked map[string]int
}

// startInspector starts one with TLS if it gets the folder with certificates.
func startInspector(folder string, hidden ...string) (*inspector, error) {
	x := &inspector{host: clientHost, seen: map[string]int{}, leaks: map[string]int{}, unchecked: map[string]int{}}
	x.ctx, x.cancel = context.WithCancel(context.Background())
	for _, h := range hidden {
		x.hidden = append(x.hidden, []byte(h))
	}
	var h proxy.Handler
	for key := range fastcodec.APIKeys() {
		if key != fastcodec.SaslAuthenticate { // a function for it would keep out clients with SaslHandshake v0
			h.HandleResponse(key, x.response)
		}
	}
	// The proxy that is inspected has already replaced the brokers' addresses.
	o := proxy.Options{Handler: &h}
	o.Edits.Endpoints.Response = func(e rewrite.Endpoint) ([]byte, int32) { return e.Host, e.Port }
	var err error
	if x.proxy, err = proxy.New(o); err != nil {
		return nil, err
	}
	last := lastPort
	if folder != "" {
		x.host, last = clientName, firstPort
		if x.tls, err = certs.Config(folder, "proxy"); err != nil {
			return nil, err
		}
	}
	for port := firstPort; port <= last; port++ {
		l, err := net.Listen("tcp", fmt.Sprintf("%s:%d", clientHost, port))
		if err != nil {
			x.close()
			return nil, err
		}
		if x.tls != nil {
			l = tls.NewListener(l, x.tls)
		}
		x.listeners = append(x.listeners, l)
		go x.accept(l, fmt.Sprintf("%s:%d", proxyHost, port))
	}
	return x, nil
}

func (x *inspector) accept(l net.Listener, to string) {
	for {
		client, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			err := x.proxy.ServeConn(x.ctx, client, func(ctx context.Context) (net.Conn, error) {
				if x.tls == nil {
					return new(net.Dialer).DialContext(ctx, "tcp", to)
				}
				config := x.tls.Clone()
				config.ServerName = client.(*tls.Conn).ConnectionState().ServerName
				return (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", to)
			})
			if err != nil {
				x.note(x.unchecked, "connection: "+err.Error())
			}
		}()
	}
}

func (x *inspector) note(where map[string]int, what string) {
	x.mu.Lock()
	where[what]++
	x.mu.Unlock()
}

func (x *inspector) close() {
	for _, l := range x.listeners {
		l.Close()
	}
	x.cancel()
}

var addressInJSON = regexp.MustCompile(`"host":"([^"]*)","port":(-?[0-9]+)`)

// answer is a response's body. It stands in for a message, so that all can be looked at.
type answer struct {
	fastcodec.Message // nil: only Parse is called
	body              []byte
	version           int16
}

// Parse takes the body as it is.
func (a *answer) Parse(body []byte, version int16) error {
	a.body, a.version = body, version
	return nil
}

// response looks at an answer.
func (x *inspector) response(r *proxy.Response) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.answers++
	var a answer
	r.Parse(&a)
	body := a.body
	api := fmt.Sprintf("%v v%d", r.Key(), r.Version())
	for _, h := range x.hidden {
		if bytes.Contains(body, h) {
			x.leaks[fmt.Sprintf("%s: %s in its bytes", api, h)]++
		}
	}
	m, err := layout.For(r.Key(), true, a.version)
	if err != nil {
		x.unchecked[api+": "+err.Error()]++
		return
	}
	text, _, err := m.AppendJSON(nil, body)
	if err != nil {
		x.unchecked[api+": "+err.Error()]++
		return
	}
	for _, a := range addressInJSON.FindAllSubmatch(text, -1) {
		host := string(a[1])
		port, _ := strconv.Atoi(string(a[2]))
		if host == "" {
			continue
		}
		x.seen[net.JoinHostPort(host, string(a[2]))]++
		if !strings.HasSuffix(host, x.host) || port < firstPort || port > lastPort {
			x.leaks[fmt.Sprintf("%s: address %s:%d", api, host, port)]++
		}
	}
}

// verdict says what was seen.
func (x *inspector) verdict() (text string, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	text = fmt.Sprintf("%d answers, %d addresses: %v", x.answers, len(x.seen), keys(x.seen))
	for _, what := range keys(x.leaks) {
		text += fmt.Sprintf("\n  LEAK %s (%d times)", what, x.leaks[what])
	}
	for _, what := range keys(x.unchecked) {
		text += fmt.Sprintf("\n  note: %s (%d times)", what, x.unchecked[what])
	}
	return text, len(x.leaks) == 0 && len(x.seen) >= nodes
}

func keys(m map[string]int) []string {
	all := make([]string, 0, len(m))
	for k := range m {
		all = append(all, k)
	}
	sort.Strings(all)
	return all
}
