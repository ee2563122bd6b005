package writer

import (
	"context"

	"github.com/kafkawire/kafkawire/fastcodec/api/offsetcommit"
	"github.com/kafkawire/kafkawire/fastcodec/client"
)

// A Commit stores the offsets of a consumer that assigns its partitions itself.
type Commit struct {
	_      struct{}   `kafka:"GenerationIDOrMemberEpoch MemberID GroupInstanceID RetentionTimeMs"`
	Group  string     `kafka:"GroupID"`
	Topics []Progress `kafka:"Topics"`
}

type Progress struct {
	Name       string     `kafka:"Topic"`
	ID         [16]byte   `kafka:"TopicID"`
	Partitions []Position `kafka:"Partitions"`
}

type Position struct {
	_    struct{} `kafka:"CommittedLeaderEpoch CommitTimestamp CommittedMetadata"`
	ID   int32    `kafka:"Partition"`
	Next Offset   `kafka:"CommittedOffset"`
}

type Offset int64

// Send sends c to the group's coordinator, and returns the first error of a partition.
func (c *Commit) Send(ctx context.Context, coordinator *client.Conn, version int16) error {
	var resp offsetcommit.Response
	if err := coordinator.DoVersion(ctx, version, c, &resp); err != nil {
		return err
	}
	for p := range resp.Partitions() {
		if err := p.ErrorCode().Err(); err != nil {
			return err
		}
	}
	return nil
}
