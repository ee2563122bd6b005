package main

import (
	"log"

	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
)

// logLag logs how far each voter is behind the end of the leader's log.
func logLag(resp *describequorum.Response) {
	for p := range resp.Partitions() {
		end := leaderEnd(p)
		for v := range p.CurrentVoters().All() {
			if v.LogEndOffset() < 0 || v.LogEndOffset() > end {
				log.Printf("voter %d lag unknown", v.ReplicaID())
			} else {
				log.Printf("voter %d lag %d", v.ReplicaID(), end-v.LogEndOffset())
			}
		}
	}
}

// leaderEnd returns the end of the leader's log, or -1 if that is unknown or there is no leader.
func leaderEnd(p describequorum.ResponsePartition) int64 {
	end, newest := int64(-1), int64(-1)
	// A leader that is being removed from the voters is an observer. Its former disk can be
	// listed too, with an older time.
	for _, replicas := range []describequorum.ResponseReplicaStates{p.CurrentVoters(), p.Observers()} {
		for r := range replicas.All() {
			if r.ReplicaID() == p.LeaderID() && r.LastCaughtUpTimestamp() >= newest {
				end, newest = r.LogEndOffset(), r.LastCaughtUpTimestamp()
			}
		}
	}
	return end
}
