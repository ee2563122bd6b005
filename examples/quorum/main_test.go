package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

type replicas = []describequorum.ResponseReplicaStateData

func replica(id int32, end, caughtUp int64) describequorum.ResponseReplicaStateData {
	return describequorum.ResponseReplicaStateData{ReplicaID: id, LogEndOffset: end, LastCaughtUpTimestamp: caughtUp}
}

// voters returns the nodes from 1 on, with the given log ends and unknown times.
func voters(ends ...int64) (all replicas) {
	for i, end := range ends {
		all = append(all, replica(int32(i+1), end, -1))
	}
	return all
}

// ask runs the program against a broker that answers with p.
func ask(t *testing.T, p describequorum.ResponsePartitionData) (string, error) {
	b := brokertest.Broker{Answer: func(brokertest.Request) fastcodec.Appender {
		resp := describequorum.NewResponseData()
		*resp.AddPartition([]byte("__cluster_metadata"), 0) = p
		return &resp
	}}
	var out strings.Builder
	err := run(t.Context(), &out, brokertest.Listen(t, b.Serve))
	return out.String(), err
}

func TestLagCountsFromTheLeadersLogEnd(t *testing.T) {
	for _, c := range []struct {
		name              string
		leader            int32
		watermark         int64
		voters, observers replicas
		lags              string
	}{
		{"slow majority", 1, 400, voters(1000, 400, 390), nil, "0 600 610"},
		{"leader listed last", 3, 400, voters(390, 400, 1000), nil, "610 600 0"},
		{"no high watermark yet", 1, -1, voters(1000, 400, 390), nil, "0 600 610"},
		{"voter that hasn't fetched", 1, 400, voters(1000, -1, 400), nil, "0 unknown 600"},
		{"voter ahead of the leader", 1, 400, voters(400, 410, 400), nil, "0 unknown 0"},
		{"no leader", -1, 400, voters(1000, 400, 390), nil, "unknown unknown unknown"},
		{"leader not listed", 4, 400, voters(1000, 400, 390), nil, "unknown unknown unknown"},
		{"leader's end unknown", 1, 400, voters(-1, 400, 390), nil, "unknown unknown unknown"},
		{"leader being removed", 4, 400, voters(400, 400, 390), replicas{replica(4, 1000, 9)}, "600 600 610"},
		{"leader's former disk", 1, 400, replicas{replica(1, 1000, 9), replica(2, 400, 8)}, replicas{replica(1, 50, 2)}, "0 600"},
	} {
		out, err := ask(t, describequorum.ResponsePartitionData{LeaderID: c.leader, HighWatermark: c.watermark, CurrentVoters: c.voters, Observers: c.observers})
		var lags []string
		for line := range strings.Lines(out) {
			if _, lag, ok := strings.Cut(line, " lag "); ok {
				lags = append(lags, strings.TrimSpace(lag))
			}
		}
		if err != nil || strings.Join(lags, " ") != c.lags {
			t.Errorf("%s: error %v, output\n%swant the lags %s", c.name, err, out, c.lags)
		}
	}
}

func TestErrorCodeIsAnErrorAndShowsNoLag(t *testing.T) {
	out, err := ask(t, describequorum.ResponsePartitionData{ErrorCode: fastcodec.CodeNotLeaderOrFollower, LeaderID: 1, CurrentVoters: voters(5)})
	if out != "" || !errors.Is(err, fastcodec.CodeNotLeaderOrFollower.Err()) {
		t.Errorf("error %v, output %q", err, out)
	}
}
