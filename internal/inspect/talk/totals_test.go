package talk_test

import (
	"fmt"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/inspect/talk"
)

// TestTotals: a Report counts by client, API, error and ending, and has percentiles of the
// latencies.
func TestTotals(t *testing.T) {
	var totals talk.Totals
	a, b := &talk.Conn{ClientID: "a", Software: "x 1"}, &talk.Conn{ClientID: "b", Failed: true, Ending: "refused"}
	for i := range 100 {
		totals.Add(&talk.Exchange{Conn: a, Key: fastcodec.Metadata, Version: 12, Request: 1, Latency: time.Duration(i+1) * time.Millisecond})
	}
	totals.Add(&talk.Exchange{Conn: b, Key: fastcodec.Heartbeat, Version: 4, Request: 1, Latency: 5 * time.Microsecond, Errors: []talk.Error{{Code: fastcodec.CodeRebalanceInProgress, Count: 1}}})
	totals.AddConn(a)
	totals.AddConn(b)
	r := totals.Report()
	type table [][]any
	got := table{}
	for _, c := range r.Clients {
		for _, q := range c.Requests {
			got = append(got, []any{c.Client, c.Software, c.Connections, c.Errors, c.Count, q.API, q.Version, q.Count})
		}
	}
	for _, x := range r.Errors {
		got = append(got, []any{x.Code, x.API, x.Count})
	}
	for _, x := range r.Endings {
		got = append(got, []any{x.Client, x.Ending, x.Count})
	}
	want := table{{"a", "x 1", 1, 0, 100, "Metadata", int16(12), 100}, {"b", "", 1, 1, 1, "Heartbeat", int16(4), 1}, {"REBALANCE_IN_PROGRESS", "Heartbeat", 1}, {"b", "refused", 1}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	near := func(got, want float64) bool { return want <= got && got <= want*1.07 }
	if m := r.APIs[0]; !near(m.P50, 50) || !near(m.P99, 99) || m.Max != 100 || r.APIs[1].P50 != 0.005 {
		t.Errorf("%+v", r.APIs)
	}
}

func TestFailedConnectionsNameTheirBrokers(t *testing.T) {
	var totals talk.Totals
	for _, broker := range []string{"10.0.0.2:9092", "[::1]:9093", "10.0.0.2:9092"} {
		totals.AddConn(&talk.Conn{ClientID: "a", Broker: netip.MustParseAddrPort(broker), Failed: true, Ending: "refused"})
	}
	want := []talk.EndingTotal{{Client: "a", Ending: "refused", Count: 3, Brokers: []string{"10.0.0.2:9092", "[::1]:9093"}}}
	if got := totals.Report().Endings; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// TestTotalsAreBounded: what is too much to tell apart is counted together.
func TestTotalsAreBounded(t *testing.T) {
	var totals talk.Totals
	const many = 3000
	for i := range many {
		c := &talk.Conn{ClientID: fmt.Sprint(i), Failed: true, Ending: fmt.Sprint(i)}
		totals.Add(&talk.Exchange{Conn: c, Key: fastcodec.APIKey(i), Version: int16(i), Errors: []talk.Error{{Code: fastcodec.ErrorCode(i)}}})
		totals.Add(&talk.Exchange{Conn: &talk.Conn{ClientID: "0"}, Key: fastcodec.APIKey(i), Version: int16(i)})
		totals.AddConn(c)
	}
	r := totals.Report()
	if len(r.Clients) > many/2 || len(r.Clients[0].Requests) > many/2 || len(r.APIs) > many/2 || len(r.Errors) > many/2 || len(r.Endings) > many/2 || !r.Full {
		t.Errorf("%d clients, %d APIs, %d errors, %d endings", len(r.Clients), len(r.APIs), len(r.Errors), len(r.Endings))
	}
	sent := 0
	for _, c := range r.Clients {
		sent += c.Count
	}
	if sent != 2*many {
		t.Errorf("%d requests of %d", sent, 2*many)
	}
}
