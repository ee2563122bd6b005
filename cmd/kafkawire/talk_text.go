// The lines and tables of talk.

package main

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/show"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/inspect/talk"
)

// Widths of columns. A longer text moves the rest of its line.
const (
	leastWho     = 20 // the column of clients grows up to mostWho
	mostWho      = 60
	requestWidth = 28
	sizeWidth    = 8
	latencyWidth = 11
)

// printExchange prints the line of a request.
func (t *talker) printExchange(x *talk.Exchange) {
	t.introduce(x.Conn)
	b := t.begin(x.At, x.Conn, x.Failed())
	b = append(b, "  "...)
	at := len(b)
	if b = append(b, apiOf(x)...); x.Key != fastcodec.NoAPI {
		b = strconv.AppendInt(append(b, " v"...), int64(x.Version), 10)
	}
	b = align(b, at, requestWidth, false)
	b = append(appendSize(b, x.Request), " -> "...)
	b = appendSize(b, x.Response)
	at = len(b)
	if x.Answer == talk.OneWay || x.Request == 0 || x.Answer == talk.NotSeen && x.Response == 0 || t.talk.Untimed {
		b = append(b, '-')
	} else {
		b = appendLatency(b, x.Latency)
	}
	b = align(b, at, latencyWidth, true)
	for _, text := range []string{x.Answer.String(), x.Fault, x.Remark} {
		if text != "" {
			b = append(append(b, "  "...), text...)
		}
	}
	if x.Throttle > 0 {
		b = appendLatency(append(b, "  throttled for "...), x.Throttle)
	}
	placed := false
	for i := range x.Errors {
		b = appendError(append(b, "  "...), &x.Errors[i])
		placed = placed || len(x.Errors[i].Places) > 0
	}
	for i := range x.Retried {
		b = append(appendError(append(b, "  ("...), &x.Retried[i]), ", until a retry)"...)
	}
	if !placed && x.Topics.Count > 0 {
		b = appendNames(append(b, "  "...), x.Topics.Names(), x.Topics.Count)
	}
	if x.Group != "" {
		b = append(append(b, "  group "...), x.Group...)
	}
	if x.Transaction != "" {
		b = append(append(b, "  transaction "...), x.Transaction...)
	}
	if who := x.Conn.Principal(); x.Key == fastcodec.SaslAuthenticate && who.Name != "" {
		b = append(append(b, "  user "...), who.Name...)
	}
	t.print(b)
}

// apiOf returns the name of an exchange's API.
func apiOf(x *talk.Exchange) string {
	if x.Key == fastcodec.NoAPI {
		return "unknown"
	}
	return x.Key.String()
}

// introduce prints who a client is, before its first line.
func (t *talker) introduce(c *talk.Conn) {
	if t.shown[c.ID] {
		return
	}
	t.shown[c.ID] = true
	t.print(appendClient(t.begin(c.First, c, false), c))
}

// appendClient appends who a client is.
func appendClient(b []byte, c *talk.Conn) []byte {
	if c.Client.IsValid() {
		b = c.Client.AppendTo(append(b, "  "...))
		b = c.Broker.AppendTo(append(b, " to "...))
	}
	if c.Software != "" {
		b = append(append(b, "  "...), c.Software...)
	}
	if who := c.Principal(); who.Name != "" {
		b = append(append(b, "  user "...), who.Name...)
	}
	return b
}

// printEnding prints why a connection has ended.
func (t *talker) printEnding(c *talk.Conn) {
	b := t.begin(c.Last, c, c.Failed)
	if !t.shown[c.ID] {
		b = appendClient(b, c)
	}
	t.print(append(append(b, "  "...), c.Ending...))
}

// begin returns the first columns of a line: a mark for what went wrong, the time, and who.
func (t *talker) begin(at time.Time, c *talk.Conn, wrong bool) []byte {
	b := append(t.line[:0], "  "...)
	if wrong {
		b[0] = '!'
	}
	ms := max(at.Sub(t.talk.Start).Milliseconds(), 0)
	b = append(appendTenths(b, ms/100), byte('0'+ms/10%10), byte('0'+ms%10))
	b = append(align(b, 2, 8, true), "  #"...)
	from := len(b) - 1
	b = append(strconv.AppendInt(b, int64(c.ID), 10), ' ')
	b = show.AppendPrintable(b, []byte(c.Name()), false)
	t.whoWidth = min(max(t.whoWidth, leastWho, utf8.RuneCount(b[from:])), mostWho)
	return align(b, from, t.whoWidth, false)
}

// print prints a line. Line breaks in it are escaped here, and other control characters by out.
func (t *talker) print(line []byte) {
	if t.dated && !t.talk.Untimed && !t.started {
		fmt.Fprintf(t.e.out, "The capture begins at %s.\n\n", t.talk.Start.UTC().Format("2006-01-02 15:04:05.000 MST"))
	}
	t.started = true
	if line = bytes.TrimRight(line, " "); bytes.IndexByte(line, '\n') >= 0 {
		line = show.AppendPrintable(nil, line, false)
	}
	t.line = append(line, '\n')
	t.e.out.Write(t.line)
}

// align appends spaces to the text of a column that starts at from, or puts them before it.
func align(b []byte, from, width int, right bool) []byte {
	end, missing := len(b), width-utf8.RuneCount(b[from:])
	for range missing {
		b = append(b, ' ')
	}
	if right && missing > 0 {
		copy(b[from+missing:], b[from:end])
		for i := range missing {
			b[from+i] = ' '
		}
	}
	return b
}

// appendSize appends a number of bytes as a column: 66 B, 1.2 kB.
func appendSize(b []byte, n int) []byte {
	at := len(b)
	switch {
	case n == 0:
		b = append(b, '-')
	case n < 1000:
		b = append(strconv.AppendInt(b, int64(n), 10), " B"...)
	case n < 1e6-50:
		b = append(appendTenths(b, int64(n+50)/100), " kB"...)
	default:
		b = append(appendTenths(b, int64(n+5e4)/1e5), " MB"...)
	}
	return align(b, at, sizeWidth, true)
}

// appendLatency appends a time: 0.2 ms, 12.3 ms, 1.23 s.
func appendLatency(b []byte, d time.Duration) []byte {
	if d < time.Second {
		return append(appendTenths(b, (d.Microseconds()+50)/100), " ms"...)
	}
	return append(strconv.AppendFloat(b, d.Seconds(), 'f', 2, 64), " s"...)
}

// appendTenths appends n/10. AppendFloat takes much longer.
func appendTenths(b []byte, n int64) []byte {
	return append(strconv.AppendInt(b, n/10, 10), '.', byte('0'+n%10))
}

func appendError(b []byte, e *talk.Error) []byte {
	b = append(b, e.Code.String()...)
	if len(e.Places) > 0 {
		b = appendNames(append(b, ' '), e.Places, e.Count)
	}
	if e.Text != "" {
		b = strconv.AppendQuote(append(b, ": "...), e.Text)
	}
	return b
}

// appendNames appends the first names of all.
func appendNames(b []byte, names []string, all int) []byte {
	for i, name := range names {
		if i > 0 {
			b = append(b, ", "...)
		}
		b = append(b, name...)
	}
	if more := all - len(names); more > 0 {
		b = fmt.Appendf(b, " and %d more", more)
	}
	return b
}

// maxShown is how many rows of each table of totals are printed. The JSON has all.
const maxShown = 50

// printTotals prints who sent what, how long it took, and what went wrong.
func (t *talker) printTotals(r *talk.Report, notes []string) {
	clients := newTable("client", "software", "connections>", "failed>", "requests>", "errors>", "to")
	for _, c := range r.Clients[:min(len(r.Clients), maxShown)] {
		lines := requestLines(c.Requests)
		clients.add(printable(c.Client), printable(c.Software), strconv.Itoa(c.Connections), strconv.Itoa(c.Failed), strconv.Itoa(c.Count), strconv.Itoa(c.Errors), lines[0])
		for _, line := range lines[1:] {
			clients.add("", "", "", "", "", "", line)
		}
	}
	t.printTable(clients, len(r.Clients))
	apis := newTable("API", "requests>", "errors>", "median>", "99%>", "longest>")
	for _, a := range r.APIs[:min(len(r.APIs), maxShown)] {
		apis.add(a.API, strconv.Itoa(a.Count), strconv.Itoa(a.Errors), latency(a.P50), latency(a.P99), latency(a.Max))
	}
	t.printTable(apis, len(r.APIs))
	throttled := slices.DeleteFunc(slices.Clone(r.Clients), func(c talk.ClientTotal) bool { return c.Throttled == 0 })
	throttles := newTable("client", "throttled responses>", "longest throttle time>")
	for _, c := range throttled[:min(len(throttled), maxShown)] {
		throttles.add(printable(c.Client), strconv.Itoa(c.Throttled), latency(c.LongestThrottle))
	}
	t.printTable(throttles, len(throttled))
	codes := newTable("error", "API", "responses>", "meaning")
	for _, e := range r.Errors[:min(len(r.Errors), maxShown)] {
		codes.add(e.Code, e.API, strconv.Itoa(e.Count), e.Meaning)
	}
	t.printTable(codes, len(r.Errors))
	endings := newTable("client", "broker", "failed>", "why the connections failed")
	for _, e := range r.Endings[:min(len(r.Endings), maxShown)] {
		endings.add(printable(e.Client), string(appendNames(nil, e.Brokers[:min(len(e.Brokers), 3)], len(e.Brokers))), strconv.Itoa(e.Count), printable(e.Ending))
	}
	t.printTable(endings, len(r.Endings))
	if len(notes) > 0 {
		fmt.Fprintf(t.e.out, "\n%s\n", strings.Join(notes, "\n"))
	}
}

// printTable prints a table, unless it is empty. all is how many rows it could have.
func (t *talker) printTable(table *table, all int) {
	if all == 0 {
		return
	}
	fmt.Fprintln(t.e.out)
	table.write(t.e.out)
	if all > maxShown {
		fmt.Fprintf(t.e.out, "... and %d more, which -json prints\n", all-maxShown)
	}
}

// requestLines returns lines such as "Produce v13: 120, Metadata v13: 4". There is at least one.
func requestLines(requests []talk.RequestTotal) []string {
	lines := []string{""}
	for i, r := range requests {
		last := &lines[len(lines)-1]
		*last += fmt.Sprintf("%s v%d: %d", r.API, r.Version, r.Count)
		if i+1 == len(requests) {
			break
		}
		if *last += ", "; len(*last) > 70 {
			lines = append(lines, "")
		}
	}
	return lines
}

func latency(ms float64) string {
	if ms == 0 {
		return "-" // no response
	}
	return string(appendLatency(nil, time.Duration(ms*float64(time.Millisecond))))
}

// notes says what the lines and tables lack.
func (t *talker) notes(r *talk.Report) []string {
	notes := []string{}
	note := func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) }
	switch {
	case len(r.Clients) > 0:
	case t.client != "":
		note("no client has %q in its client id or address", t.client)
	case len(t.talk.Ports) > 0:
		note("no Kafka requests found")
	default:
		note("no Kafka requests found; if the capture begins within connections, name the brokers' ports with -port")
	}
	for _, text := range t.talk.Notes() {
		notes = append(notes, printable(text))
	}
	if r.Full {
		note("there were too many clients, versions or errors to count each separately; %s has the rest", talk.Others)
	}
	return notes
}
