package talk

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// Totals counts requests and connections. The zero value is ready to use. It counts up to maxRows
// clients, errors and so on separately, and the rest together.
type Totals struct {
	clients map[string]*client
	apis    map[fastcodec.APIKey]*api
	errors  map[ErrorTotal]*int
	endings map[[2]string]*EndingTotal // by client and ending
	full    bool
}

const maxRows = 1000

type client struct {
	ClientTotal
	sent map[request]*int
}

type request struct {
	key     fastcodec.APIKey
	version int16
}

type api struct {
	APITotal
	latencies
}

// Report has the counts of a Totals, the most frequent first.
type Report struct {
	Clients []ClientTotal `json:"clients"`
	APIs    []APITotal    `json:"apis"`
	Errors  []ErrorTotal  `json:"errors"`
	Endings []EndingTotal `json:"endings"`
	// Full says that there were too many clients, errors or the like to count each separately.
	// The rest is in the rows named Others.
	Full bool `json:"full"`
}

// Others is the name of rows that count everything without a row of its own.
const Others = "(others)"

// ClientTotal counts what the clients with one client id have done.
type ClientTotal struct {
	Client      string         `json:"client"`             // the client id, or an address
	Software    string         `json:"software,omitempty"` // of the last one
	Connections int            `json:"connections"`
	Failed      int            `json:"failed"` // connections that have ended because of an error
	Errors      int            `json:"errors"` // requests with an error code, a broken frame or an overdue response
	Count       int            `json:"count"`  // requests
	Requests    []RequestTotal `json:"requests"`
	// Throttled counts the responses with a throttle time. LongestThrottle is in ms.
	Throttled       int     `json:"throttled,omitempty"`
	LongestThrottle float64 `json:"longestThrottle,omitempty"`
}

// RequestTotal counts the requests of a client to an API at a version.
type RequestTotal struct {
	API     string `json:"api"`
	Version int16  `json:"version"`
	Count   int    `json:"count"`
}

// APITotal counts the requests to an API, and says how long they took.
type APITotal struct {
	API    string  `json:"api"`
	Count  int     `json:"count"`
	Errors int     `json:"errors"`
	P50    float64 `json:"p50"` // the median of the latencies, in ms
	P99    float64 `json:"p99"`
	Max    float64 `json:"max"`
}

// ErrorTotal counts the responses of an API with an error code.
type ErrorTotal struct {
	key     fastcodec.APIKey
	code    fastcodec.ErrorCode
	Code    string `json:"code"`
	API     string `json:"api"`
	Count   int    `json:"count"`
	Meaning string `json:"meaning"`
}

// EndingTotal counts the connections of a client that have failed for the same reason.
type EndingTotal struct {
	Client  string   `json:"client"`
	Ending  string   `json:"ending"`
	Count   int      `json:"count"`
	Brokers []string `json:"brokers,omitempty"` // their addresses; capture lines have none
}

// row returns the row of m for key, or the one for others if m is full.
func row[K comparable, V any](t *Totals, m map[K]*V, key, others K) *V {
	v := m[key]
	if v == nil && len(m) >= maxRows {
		t.full, key = true, others
		v = m[key]
	}
	if v == nil {
		v = new(V)
		m[key] = v
	}
	return v
}

// Add counts a request.
func (t *Totals) Add(x *Exchange) {
	c := t.client(x.Conn)
	if x.Failed() {
		c.Errors++
	}
	if x.Key == fastcodec.NoAPI {
		return
	}
	c.Count++
	if x.Throttle > 0 {
		c.Throttled++
		c.LongestThrottle = max(c.LongestThrottle, ms(x.Throttle))
	}
	*row(t, c.sent, request{x.Key, x.Version}, request{key: fastcodec.NoAPI})++
	a := row(t, t.apis, x.Key, fastcodec.NoAPI)
	a.Count++
	if x.Answer == Answered && x.Request > 0 || x.overdue {
		a.add(x.Latency)
	}
	if x.Failed() {
		a.Errors++
	}
	if x.Normal {
		return
	}
	for i := range x.Errors {
		*row(t, t.errors, ErrorTotal{key: x.Key, code: x.Errors[i].Code}, ErrorTotal{key: fastcodec.NoAPI})++
	}
}

// AddConn counts a connection that has ended.
func (t *Totals) AddConn(c *Conn) {
	total := t.client(c)
	total.Connections++
	if c.Failed {
		total.Failed++
		e := row(t, t.endings, [2]string{c.Name(), c.Ending}, [2]string{Others})
		e.Count++
		if c.Broker.IsValid() && len(e.Brokers) < maxRows && !slices.Contains(e.Brokers, c.Broker.String()) {
			e.Brokers = append(e.Brokers, c.Broker.String())
		}
	}
}

func (t *Totals) client(c *Conn) *client {
	if t.clients == nil {
		t.clients, t.apis = map[string]*client{}, map[fastcodec.APIKey]*api{}
		t.errors, t.endings = map[ErrorTotal]*int{}, map[[2]string]*EndingTotal{}
	}
	total := row(t, t.clients, c.Name(), Others)
	if total.sent == nil {
		total.sent = map[request]*int{}
	}
	total.Software = cmp.Or(c.Software, total.Software)
	return total
}

// Report returns what was counted so far.
func (t *Totals) Report() *Report {
	r := &Report{Clients: []ClientTotal{}, APIs: []APITotal{}, Errors: []ErrorTotal{}, Endings: []EndingTotal{}, Full: t.full}
	for name, c := range t.clients {
		c.Client, c.Requests = name, []RequestTotal{}
		for r, n := range c.sent {
			c.Requests = append(c.Requests, RequestTotal{apiName(r.key), r.version, *n})
		}
		mostFirst(c.Requests, func(r *RequestTotal) (int, string) { return r.Count, fmt.Sprintf("%s %3d", r.API, r.Version) })
		r.Clients = append(r.Clients, c.ClientTotal)
	}
	for key, a := range t.apis {
		a.API, a.P50, a.P99, a.Max = apiName(key), ms(a.at(0.5)), ms(a.at(0.99)), ms(a.max)
		r.APIs = append(r.APIs, a.APITotal)
	}
	for e, n := range t.errors {
		e.Code, e.API, e.Meaning, e.Count = e.code.String(), apiName(e.key), e.code.Description(), *n
		if e.key == fastcodec.NoAPI {
			e.Code, e.Meaning = Others, ""
		}
		r.Errors = append(r.Errors, e)
	}
	for key, e := range t.endings {
		r.Endings = append(r.Endings, EndingTotal{Client: key[0], Ending: key[1], Count: e.Count, Brokers: e.Brokers})
	}
	mostFirst(r.Clients, func(c *ClientTotal) (int, string) { return c.Count, c.Client })
	mostFirst(r.APIs, func(a *APITotal) (int, string) { return a.Count, a.API })
	mostFirst(r.Errors, func(e *ErrorTotal) (int, string) { return e.Count, e.Code + e.API })
	mostFirst(r.Endings, func(e *EndingTotal) (int, string) { return e.Count, e.Client + e.Ending })
	return r
}

// mostFirst sorts rows by their counts, and equal ones by name.
func mostFirst[T any](rows []T, by func(*T) (count int, name string)) {
	type keyed struct {
		row   T
		count int
		name  string
	}
	all := make([]keyed, len(rows))
	for i := range rows {
		count, name := by(&rows[i])
		all[i] = keyed{rows[i], count, name}
	}
	slices.SortFunc(all, func(a, b keyed) int { return cmp.Or(cmp.Compare(b.count, a.count), cmp.Compare(a.name, b.name)) })
	for i := range all {
		rows[i] = all[i].row
	}
}

func apiName(key fastcodec.APIKey) string {
	if key == fastcodec.NoAPI {
		return Others
	}
	return key.String()
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1e3 }

// latencies is a histogram. Its buckets are up to 6% wide.
type latencies struct {
	counts [40 * steps]int
	n      int
	max    time.Duration
}

const steps = 16 // between a latency and its double

func (l *latencies) add(d time.Duration) {
	us := uint64(max(d.Microseconds(), 0))
	shift := max(bits.Len64(us/steps)-1, 0)
	l.counts[min(shift*steps+int(us>>shift), len(l.counts)-1)]++
	l.n++
	l.max = max(l.max, d)
}

// at returns the latency that a share of all requests doesn't exceed. at(0.5) is the median.
func (l *latencies) at(share float64) time.Duration {
	left := int(math.Ceil(share * float64(l.n)))
	for i, n := range l.counts {
		if left -= n; left <= 0 && n > 0 {
			shift := max(i/steps-1, 0)
			return min(time.Duration((i-shift*steps+1)<<shift-1)*time.Microsecond, l.max)
		}
	}
	return l.max
}
