package quorum

import (
	"context"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/client"
)

// refusals remembers the addresses that have refused DescribeCluster to this user. They aren't
// asked again, since a controller logs each refusal as an error with a stack trace.
type refusals struct {
	mu          sync.Mutex
	hadFeatures map[string]bool // by address: whether it had finalized features when it refused
}

// add notes that the node at the other end of conn has refused.
func (r *refusals) add(ctx context.Context, conn *client.Conn, address string) {
	had := !lacksFeatures(ctx, conn)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hadFeatures == nil {
		r.hadFeatures = map[string]bool{}
	}
	r.hadFeatures[address] = had
}

// stands reports whether the node has refused, and would again. A controller that has lost its
// features was restarted and has had no leader since. It says so to any user.
func (r *refusals) stands(ctx context.Context, conn *client.Conn, address string) bool {
	r.mu.Lock()
	had, refused := r.hadFeatures[address]
	r.mu.Unlock()
	return refused && (!had || !lacksFeatures(ctx, conn))
}

// lacksFeatures reports whether the node says that it has no finalized features.
func lacksFeatures(ctx context.Context, conn *client.Conn) bool {
	req := apiversions.RequestData{ClientSoftwareName: []byte("kafkawire"), ClientSoftwareVersion: []byte("1")}
	var resp apiversions.Response
	return conn.DoVersion(ctx, 3, &req, &resp) == nil && resp.FinalizedFeaturesEpoch() < 0
}
