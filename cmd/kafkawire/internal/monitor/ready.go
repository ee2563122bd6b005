package monitor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/client"
)

const (
	checkEvery   = 5 * time.Second // how long the result of a check counts
	checkTimeout = 2 * time.Second
)

// A check is an ApiVersions request, which brokers answer even before SASL. A completed dial
// proves too little: in TLS 1.3, a broker refuses the proxy's certificate only after that.
type check struct {
	begun  time.Time
	result func() error // waits for it
}

// check returns a recent check of an address, or starts one.
func (m *Monitor) check(address string) check {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := m.checks[address]
	if time.Since(c.begun) >= checkEvery {
		c = check{time.Now(), sync.OnceValue(func() error {
			conn, err := client.Dial(context.Background(), address, client.Options{DialFunc: m.dial, Timeout: checkTimeout, MaxResponse: 1 << 20})
			m.setUp(address, err == nil)
			if err == nil {
				conn.Close()
			}
			return err
		})}
		m.checks[address] = c
		go c.result()
	}
	return c
}

func (m *Monitor) setUp(address string, up bool) {
	value := 0.0
	if up {
		value = 1
	}
	m.set.GetOrCreateGauge(fmt.Sprintf("kafkawire_broker_up{address=%q}", address), nil).Set(value)
}

// countDial connects to a broker and counts how that went.
func (m *Monitor) countDial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := m.dial(ctx, network, address)
	if errors.Is(ctx.Err(), context.Canceled) {
		return conn, err // the client has left; this says nothing about the broker
	}
	result := "ok"
	if err == nil {
		m.check(address)
	} else {
		result = "failed"
		m.setUp(address, false)
		m.mu.Lock()
		delete(m.checks, address)
		m.mu.Unlock()
	}
	m.set.GetOrCreateCounter(fmt.Sprintf("kafkawire_dials_total{address=%q,result=%q}", address, result)).Inc()
	return conn, err
}

// ready answers whether clients can be served: the proxy runs, each broker has its own port, and one answers.
func (m *Monitor) ready(w http.ResponseWriter, _ *http.Request) {
	err := errors.New("starting")
	if s := m.server.Load(); s != nil {
		err = errors.Join(s.PortConflict(), m.reach())
	}
	if m.stopping.Load() {
		err = errors.New("stopping")
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "ok")
}

// reach checks all bootstrap brokers, and returns their errors if none answers.
func (m *Monitor) reach() error {
	results := make(chan error, len(m.bootstrap))
	for _, address := range m.bootstrap {
		go func() { results <- m.check(address).result() }()
	}
	var errs []error
	for range m.bootstrap {
		err := <-results
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
