package relay_test

import (
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// A replicating is a cluster at which other acks than 0 would cost a producer records.
type replicating struct {
	distance    time.Duration // the delay of each response
	replication time.Duration // of a request with acks -1; the connection's other requests wait meanwhile
	fewReplicas bool          // acks -1 are refused
}

// serve counts the stored requests of a connection. The partition's leader moves away at a time.
func (c replicating) serve(conn net.Conn, moves time.Time, stored *atomic.Int32) {
	brokertest.Serve(conn, func(req brokertest.Request) (fastcodec.Appender, error) {
		var m produce.Request
		if err := m.Parse(req.Body, req.Version()); err != nil {
			return nil, err
		}
		var resp produce.ResponseData
		result := resp.AddPartition([]byte("t1"), topicID(1), 0)
		switch moved := time.Now().After(moves); {
		case moved && m.Acks() == 0:
			return nil, errors.New("closing is the only way to tell this producer")
		case moved:
			result.ErrorCode = fastcodec.CodeNotLeaderOrFollower
		case m.Acks() == -1 && c.fewReplicas:
			result.ErrorCode = fastcodec.CodeNotEnoughReplicas
		case m.Acks() == -1:
			time.Sleep(c.replication)
			stored.Add(1)
		default:
			stored.Add(1)
		}
		if m.Acks() != 0 {
			frame := encodeResponse(req.CorrelationID(), req.Version(), &resp)
			time.AfterFunc(c.distance, func() { io.WriteString(conn, frame) })
		}
		return nil, nil
	})
}

// stores returns how many of 300 requests with acks 0 are stored. They pass a Link that calls edit, unless that is nil.
func (c replicating) stores(t *testing.T, edit func(*editRequest)) int32 {
	var stored atomic.Int32
	synctest.Test(t, func(t *testing.T) {
		dial := func(leads time.Duration) net.Conn {
			toBroker, broker := pipes(t)
			go c.serve(broker, time.Now().Add(leads), &stored)
			if edit == nil {
				return toBroker
			}
			client, toClient := pipes(t)
			go onRequests(edit).Run(toClient, toBroker)
			return client
		}
		conn, frame := dial(1995*time.Millisecond), batchFor(9, 0, 7, "a")
		for range 300 {
			time.Sleep(10 * time.Millisecond)
			if _, err := io.WriteString(conn, frame); err != nil {
				conn = dial(time.Hour)
				io.WriteString(conn, frame)
			}
		}
		conn.Close()
		time.Sleep(time.Hour)
	})
	return stored.Load()
}

func TestRaisingAcks0LosesNoMoreThanADirectConnection(t *testing.T) {
	for name, c := range map[string]struct {
		cluster replicating
		acks    int16
	}{
		"too few replicas": {replicating{fewReplicas: true}, -1},
		"slow replication": {replicating{replication: 30 * time.Millisecond}, -1},
		"distant broker":   {replicating{distance: time.Second}, 1},
	} {
		raise := func(r *editRequest) { r.Edit[produce.Request](func(d *produce.RequestData) { d.Acks = c.acks }) }
		const want = 299 // the request that finds the leader gone is lost
		if direct, linked := c.cluster.stores(t, nil), c.cluster.stores(t, raise); direct != want || linked != want {
			t.Errorf("%s: %d requests are stored, and directly %d; want %d", name, linked, direct, want)
		}
	}
}
