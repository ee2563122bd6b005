// The ids of the cluster and its nodes, as clients see and expect them.

package cluster

import (
	"bytes"
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// clusterID replaces the cluster id in responses, and restores it in requests: from
// ApiVersions v5 on, brokers refuse a client that expects another cluster.
type clusterID struct {
	shown []byte
	real  atomic.Pointer[[]byte] // nil until a response had it
}

func (c *clusterID) response(old, scratch []byte) ([]byte, rewrite.Action) {
	if len(old) == 0 {
		return nil, rewrite.Keep
	}
	if known := c.real.Load(); known == nil || string(*known) != string(old) {
		c.real.Store(new(bytes.Clone(old)))
	}
	return c.shown, rewrite.Replace
}

func (c *clusterID) request(old, scratch []byte) ([]byte, rewrite.Action) {
	known := c.real.Load()
	switch {
	case string(old) != string(c.shown):
		return nil, rewrite.Keep // the broker refuses it
	case known == nil:
		return nil, rewrite.Refuse // the client will try again
	}
	return *known, rewrite.Replace
}

// differs reports whether a client is known to expect another cluster.
func (c *clusterID) differs(expected []byte) bool {
	id := c.real.Load()
	if len(c.shown) > 0 {
		id = &c.shown
	}
	return expected != nil && id != nil && string(expected) != string(*id)
}

// ExpectLess returns an ApiVersions request without the node and cluster ids, if the proxy can't
// translate one of them yet. Otherwise it returns frame. From version 5 on, brokers refuse clients
// that expect others (KIP-1242).
func (x *Cluster) ExpectLess(frame []byte, guest bool) ([]byte, error) {
	if !guest && (len(x.id.shown) == 0 || x.id.real.Load() != nil) {
		return frame, nil
	}
	var req apiversions.Request
	h, body, err := fastcodec.ParseRequest(frame[fastcodec.SizePrefix:])
	if err == nil {
		err = req.Parse(body, h.Version())
	}
	if err != nil || x.id.differs(req.ClusterID()) {
		return frame, err // any broker refuses it
	}
	data := apiversions.NewRequestData()
	req.CopyTo(&data)
	data.ClusterID, data.NodeID = nil, -1 // brokers refuse one without the other
	return appendWithBody(nil, frame, body, &data, h.Version())
}
