// Command quorum prints the leader of the metadata quorum and the lag of each voter. A voter
// that has just stopped has no lag yet, so ask "kafkawire quorum -check" before a restart.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"

	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/client"
)

func main() {
	if len(os.Args) < 2 {
		log.Fatal("want the HOST:PORT of a broker")
	}
	if err := run(context.Background(), os.Stdout, os.Args[len(os.Args)-1]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, out io.Writer, address string) error {
	c, err := client.Dial(ctx, address, client.Options{})
	if err != nil {
		return err
	}
	defer c.Close()
	req := describequorum.NewRequestData()
	req.AddPartition([]byte("__cluster_metadata"), 0)
	var resp describequorum.Response
	if err := c.Do(ctx, &req, &resp); err != nil {
		return err
	}
	if err := resp.ErrorCode().Err(); err != nil {
		return err
	}
	for p := range resp.Partitions() {
		if err := p.ErrorCode().Err(); err != nil {
			return err
		}
		fmt.Fprintln(out, "leader", p.LeaderID(), "high watermark", p.HighWatermark())
		// Lag counts from the leader's log end. A majority has always reached the high watermark.
		end := leaderEnd(p)
		for v := range p.CurrentVoters().All() {
			if v.LogEndOffset() < 0 || v.LogEndOffset() > end {
				fmt.Fprintln(out, "voter", v.ReplicaID(), "lag unknown")
			} else {
				fmt.Fprintln(out, "voter", v.ReplicaID(), "lag", end-v.LogEndOffset())
			}
		}
	}
	return nil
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
