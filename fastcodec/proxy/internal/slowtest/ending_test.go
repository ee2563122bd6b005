// Connections that end during an edit, and what the log says of slow or failing functions.

package slowtest

import (
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// A logText has the lines of the default logger.
type logText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logText) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *logText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// logged collects the log until the test ends.
func logged(t *testing.T) *logText {
	l := new(logText)
	log.SetOutput(l)
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
	return l
}

func TestCallsEndWithTheConnection(t *testing.T) {
	each(t, proxies, func(t *testing.T, with func(rewrite.RecordsFunc) front) {
		s, lines := taking(100*time.Millisecond), logged(t)
		var chosen []string
		choose := func(of rewrite.Topic) func(records.Record, *records.Edit) {
			chosen = append(chosen, of.Name)
			return s.edit
		}
		c := newConsumer(connect(t, with(choose), newBroker(1, 400)), 2)
		c.topics[1] = "later"
		if err := c.ask(c.request(), 12, new(fetch.Response), 950*time.Millisecond); err == nil {
			t.Fatal("the response has arrived")
		}
		c.leave()
		time.Sleep(time.Minute)
		synctest.Wait()
		if got := s.calls.Load(); got != 10 || len(chosen) != 1 {
			t.Errorf("%d calls for the topics %v, want 10 for one", got, chosen)
		}
		if text := lines.String(); strings.Contains(text, "too slow") {
			t.Errorf("the program has ended the connection, but the log says %s", text)
		}
	})
}

func TestCallsForProducedRecordsEndWithTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, b := taking(100*time.Millisecond), newBroker(1, 400)
		c := connect(t, proxyWith(proxy.Options{Edits: rewrite.Edits{Records: rewrite.Records{Request: s.choose}}}), b)
		if err := c.ask(producing(b), 12, new(produce.Response), 950*time.Millisecond); err == nil {
			t.Fatal("the response has arrived")
		}
		c.leave()
		time.Sleep(time.Minute)
		if got := s.calls.Load(); got != 10 {
			t.Errorf("%d calls, want 10", got)
		}
	})
}

func producing(b *broker) *produce.RequestData {
	req := produce.NewRequestData()
	req.AddPartition([]byte(topic), fastcodec.UUID{}, 0).Records = b.batches[0]
	return &req
}

func TestClientThatLeavesDuringAnEditIsLogged(t *testing.T) {
	each(t, proxies, func(t *testing.T, with func(rewrite.RecordsFunc) front) {
		s, lines := taking(100*time.Millisecond), logged(t)
		c := newConsumer(connect(t, with(s.choose), newBroker(1, 400)), 1)
		if err := c.ask(c.request(), 12, new(fetch.Response), fetchTimeout); err == nil {
			t.Fatal("the response has arrived")
		}
		c.Close()
		time.Sleep(time.Minute)
		// The proxy gives a client that has closed its side another second or two.
		if got, text := s.calls.Load(), lines.String(); got > 120 || strings.Count(text, "may be too slow") != 1 || !strings.Contains(text, topic) {
			t.Errorf("%d calls, want at most 120; the log says %q", got, text)
		}
	})
}

func TestFailureThatClientsRetryIsLogged(t *testing.T) {
	for code, want := range map[fastcodec.ErrorCode]int{fastcodec.CodeKafkaStorageError: 1, fastcodec.CodeInvalidRecord: 0} {
		choose := func(rewrite.Topic) func(records.Record, *records.Edit) {
			return func(_ records.Record, e *records.Edit) { e.Fail(fmt.Errorf("the store is down: %w", code.Err())) }
		}
		for _, key := range []fastcodec.APIKey{fastcodec.Produce, fastcodec.Fetch} {
			synctest.Test(t, func(t *testing.T) {
				lines, b := logged(t), newBroker(1, 1)
				c := connect(t, proxyWith(proxy.Options{Edits: rewrite.Edits{Records: rewrite.Records{Request: choose, Response: choose}}}), b)
				if key == fastcodec.Fetch {
					newConsumer(c, 1).poll(t)
				} else if err := c.ask(producing(b), 12, new(produce.Response), fetchTimeout); err != nil {
					t.Fatal(err)
				}
				if text := lines.String(); strings.Count(text, "the store is down") != want || strings.Count(text, topic) != want {
					t.Errorf("%v, %v: the log says %q", key, code, text)
				}
			})
		}
	}
}

// CORRUPT_MESSAGE is retriable too.
func TestDamagedBatchIsNotBlamedOnTheFunction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines, b := logged(t), newBroker(1, 1)
		b.batches[0][len(b.batches[0])-2]++
		c := connect(t, proxyWith(proxy.Options{Edits: rewrite.Edits{Records: rewrite.Records{Request: taking(0).choose}}}), b)
		var resp produce.Response
		if err := c.ask(producing(b), 12, &resp, fetchTimeout); err != nil {
			t.Fatal(err)
		}
		code := resp.Topics().At(0).Partitions().At(0).ErrorCode()
		if text := lines.String(); code != fastcodec.CodeCorruptMessage || strings.Contains(text, "function") {
			t.Errorf("got %v, and the log says %q", code, text)
		}
	})
}
