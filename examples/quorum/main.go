// Command quorum prints the leader of the metadata quorum and the lag of each voter. A voter
// that has just stopped has no lag yet, so ask "kafkawire quorum -check" before a restart.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/client"
)

func main() {
	req, resp := describequorum.NewRequestData(), describequorum.Response{}
	req.AddPartition([]byte("__cluster_metadata"), 0)
	if c, err := client.Dial(context.Background(), os.Args[len(os.Args)-1], client.Options{}); err != nil {
		log.Fatal("want the HOST:PORT of a broker: ", err)
	} else if err := c.Do(context.Background(), &req, &resp); err != nil {
		log.Fatal(err)
	} else if err := resp.ErrorCode().Err(); err != nil {
		log.Fatal(err)
	}
	for p := range resp.Partitions() {
		if err := p.ErrorCode().Err(); err != nil {
			log.Fatal(err)
		}
		fmt.Println("leader", p.LeaderID(), "high watermark", p.HighWatermark())
		for v := range p.CurrentVoters().All() {
			if p.HighWatermark() < 0 || v.LogEndOffset() < 0 {
				fmt.Println("voter", v.ReplicaID(), "lag unknown")
			} else {
				fmt.Println("voter", v.ReplicaID(), "lag", max(0, p.HighWatermark()-v.LogEndOffset()))
			}
		}
	}
}
