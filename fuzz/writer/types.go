// Package writer fuzzes some writers that kafkawriter has generated. Together, their structs have
// each kind of type that the command accepts.
package writer

import "github.com/kafkawire/kafkawire/fastcodec"

//go:generate go tool kafkawriter Fetched=FetchResponse Described=DescribeTopicPartitionsResponse Joined=JoinGroupResponse

type (
	Name    string
	Blob    []byte
	ID      [16]byte
	Brokers []int32
)

type Result struct {
	Code fastcodec.ErrorCode `kafka:"ErrorCode"`
}

type Topic[P, UUID any] struct {
	Name       Blob     `kafka:"Topic,ignorable"`
	ID         UUID     `kafka:"TopicID,ignorable"`
	Internal   bool     `kafka:"IsInternal"`
	Partitions []P      `kafka:"Partitions"`
	_          struct{} `kafka:"ErrorCode TopicAuthorizedOperations"`
}

type Leader struct {
	ID    int32 `kafka:"LeaderID,keepzero,ignorable"`
	Epoch int32 `kafka:"LeaderEpoch,keepzero,ignorable"`
}

type Fetched struct {
	Result
	_         struct{}                         `kafka:"ThrottleTimeMs SessionID"`
	Topics    []Topic[*Served, fastcodec.UUID] `kafka:"Topics"`
	Endpoints []Endpoint                       `kafka:"NodeEndpoints,ignorable"`
}

type Served struct {
	*Result
	_       struct{}           `kafka:"LogStartOffset DivergingEpoch SnapshotID PreferredReadReplica"`
	ID      int32              `kafka:"Partition"`
	End     int64              `kafka:"HighWatermark LastStableOffset,keepzero"`
	Leader  *struct{ *Leader } `kafka:"CurrentLeader"`
	Aborted []*Aborted         `kafka:"AbortedTransactions"`
	Records []byte             `kafka:"Records"`
}

type Aborted struct {
	Producer int64 `kafka:"ProducerID"`
	First    int64 `kafka:"FirstOffset"`
}

type Endpoint struct {
	ID   int32 `kafka:"NodeID"`
	Host Name  `kafka:"Host"`
	Port int32 `kafka:"Port"`
	Rack *Name `kafka:"Rack"`
}

type Described struct {
	Throttle int32                   `kafka:"ThrottleTimeMs"`
	Topics   []*Topic[Partition, ID] `kafka:"Topics"`
	Next     *Cursor                 `kafka:"NextCursor"`
}

type Partition struct {
	Result
	*Leader
	_        struct{} `kafka:"LastKnownElr OfflineReplicas"`
	ID       int32    `kafka:"Partition"`
	Replicas Brokers  `kafka:"ReplicaNodes IsrNodes"`
	Eligible []int32  `kafka:"EligibleLeaderReplicas"`
}

type Cursor struct {
	Topic     string `kafka:"Topic"`
	Partition int32  `kafka:"Partition"`
}

type Joined struct {
	Result
	_        struct{} `kafka:"ThrottleTimeMs GenerationID Leader"`
	Type     string   `kafka:"ProtocolType,keepzero"`
	Protocol *string  `kafka:"ProtocolName"`
	Skip     bool     `kafka:"SkipAssignment"`
	ID       Name     `kafka:"MemberID"`
	Members  []Member `kafka:"Members"`
}

type Member struct {
	ID       []byte `kafka:"MemberID"`
	Instance []byte `kafka:"GroupInstanceID"`
	Metadata string `kafka:"Metadata"`
}
