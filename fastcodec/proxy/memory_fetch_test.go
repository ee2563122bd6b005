package proxy

import (
	"encoding/binary"
	"io"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// holdsFetches returns a Proxy that holds the responses to fetches, and changes nothing else.
func holdsFetches(t *testing.T, limits Limits) *Proxy {
	h := onResponses(func(*Response) {}, AnyAPI)
	h.NoLookups = true
	return newProxy(t, Options{Handler: h, Limits: limits})
}

// fetchWithin returns the frame of a Fetch or ShareFetch with these limits.
func fetchWithin(t *testing.T, key fastcodec.APIKey, version int16, minBytes, maxBytes int32) []byte {
	plain, shared := fetch.NewRequestData(), sharefetch.NewRequestData()
	plain.MaxWaitMs, plain.MinBytes, plain.MaxBytes = math.MaxInt32, minBytes, maxBytes
	shared.MaxWaitMs, shared.MinBytes, shared.MaxBytes = math.MaxInt32, minBytes, maxBytes
	shared.GroupID, shared.MemberID = []byte("group"), []byte("member")
	if key == fastcodec.ShareFetch {
		return parcel{t, key, version, false, encoded(t, &shared, version)}.frame(1)
	}
	return parcel{t, key, version, false, encoded(t, &plain, version)}.frame(1)
}

func TestFetchAsksForAtMostHalfOfLimitsResponse(t *testing.T) {
	p := holdsFetches(t, Limits{Response: 4 << 20})
	for _, key := range bothFetches {
		lowest, highest, _ := key.Versions()
		if key == fastcodec.Fetch {
			lowest = 3 // the first with MaxBytes
		}
		for version := lowest; version <= highest; version++ {
			for _, c := range []struct{ min, max, wantMin, wantMax int32 }{
				{1, math.MaxInt32, 1, 2 << 20},
				{3 << 20, 50 << 20, 2 << 20, 2 << 20},
				{3 << 20, 1000, 3 << 20, 1000},
				{1, -1, 1, -1},
			} {
				w := newWire(p, nil)
				w.fromClient(fetchWithin(t, key, version, c.min, c.max))
				equal(t, key.String(), w.toBroker, fetchWithin(t, key, version, c.wantMin, c.wantMax))
				w.s.endFetches()
			}
		}
	}
}

func TestFetchKeepsItsLimitIfItsResponseIsNotHeld(t *testing.T) {
	p := newProxy(t, Options{Edits: hideAddresses, FetchEndpoints: true, Limits: Limits{Response: 4 << 20}})
	for version, want := range map[int16]int32{15: 50 << 20, 16: 2 << 20} {
		w := newWire(p, nil)
		w.fromClient(fetchWithin(t, fastcodec.Fetch, version, 1, 50<<20))
		equal(t, "request", w.toBroker, fetchWithin(t, fastcodec.Fetch, version, 1, want))
	}
}

// serveLog answers Fetch v12 with as many bytes as a request allows, up to most. It returns when conn ends.
func serveLog(t *testing.T, conn net.Conn, most int, asked *atomic.Int32) {
	brokertest.Serve(conn, func(r brokertest.Request) (fastcodec.Appender, error) {
		var req fetch.Request
		if err := req.Parse(r.Body, 12); err != nil {
			t.Error(err)
		}
		asked.Store(req.MaxBytes())
		resp := fetch.NewResponseData()
		resp.AddPartition([]byte(ownTopic), ownID, 0).Records = make([]byte, min(most, int(req.MaxBytes())))
		return &resp, nil
	})
}

// consumeAt fetches one response with a default consumer's limit, and reads it at a rate in bytes per second.
func consumeAt(t *testing.T, client net.Conn, rate int) (size int64, err error) {
	client.Write(fetchWithin(t, fastcodec.Fetch, 12, 1, 50<<20))
	var prefix int32
	if err := binary.Read(client, binary.BigEndian, &prefix); err != nil {
		return 0, err
	}
	for size < int64(prefix) {
		n, err := io.CopyN(io.Discard, client, min(int64(prefix)-size, int64(rate/20)))
		if err != nil {
			return 0, err
		}
		size += n
		time.Sleep(time.Duration(n) * time.Second / time.Duration(rate))
	}
	return size, nil
}

func TestIdleAndDepartedConsumersLeaveTheirRoomToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := holdsFetches(t, Limits{})
		var asked atomic.Int32
		fetchOnce := func(available int) ends {
			e := openEnds(t, p, inMemory)
			go serveLog(t, e.broker, available, &asked)
			if _, err := consumeAt(t, e.client, 1<<30); err != nil {
				t.Fatal(err)
			}
			return e
		}
		stalled := openEnds(t, p, inMemory)
		go io.Copy(io.Discard, stalled.broker)
		stalled.client.Write(fetchWithin(t, fastcodec.Fetch, 12, 1, 50<<20))
		synctest.Wait()
		if fetchOnce(0); asked.Load() != 7<<20 {
			t.Errorf("beside a fetch of 50 MiB: MaxBytes %d, want half of the remaining 14 MiB", asked.Load())
		}
		stalled.broker.Close()
		synctest.Wait()
		if fetchOnce(1 << 20); asked.Load() != 50<<20 {
			t.Errorf("alone: MaxBytes %d, want the client's", asked.Load())
		}
		empty := parcel{t, fastcodec.Fetch, 12, true, encoded(t, fetchedLogs(), 12)}.frame(1)
		for range 50 {
			idle, sent := openEnds(t, p, inMemory), fetchWithin(t, fastcodec.Fetch, 12, 1, 50<<20)
			go io.Copy(io.Discard, idle.broker)
			idle.client.Write(sent)
			synctest.Wait()
			carry(t, idle.broker, idle.client, empty, empty)
			idle.client.Write(sent) // the broker waits for records
			synctest.Wait()
		}
		if fetchOnce(0); asked.Load() < 31<<20 {
			t.Errorf("beside idle consumers: MaxBytes %d, want about 32 MiB", asked.Load())
		}
	})
}

func TestSlowConsumersDoNotStopEachOther(t *testing.T) {
	testenv.Load(t)
	const consumers, rate, seconds = 39, 500_000, 40
	for _, available := range []int{10 << 20, 50 << 20} {
		synctest.Test(t, func(t *testing.T) {
			p := holdsFetches(t, Limits{})
			var got atomic.Int64
			var all sync.WaitGroup
			begun := time.Now()
			for range consumers {
				e := openEnds(t, p, inMemory)
				go serveLog(t, e.broker, available, new(atomic.Int32))
				all.Go(func() {
					var read int64
					for time.Since(begun) < seconds*time.Second {
						n, err := consumeAt(t, e.client, rate)
						if err != nil {
							t.Errorf("a consumer was cut: %v", err)
							return
						}
						read += n
					}
					got.Add(int64(float64(read) / time.Since(begun).Seconds()))
				})
			}
			all.Wait()
			if percent := 100 * got.Load() / (consumers * rate); percent < 85 {
				t.Errorf("up to %d bytes per response: consumers use %d %% of their links", available, percent)
			}
		})
	}
}
