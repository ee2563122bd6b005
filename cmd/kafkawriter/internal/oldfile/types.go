// Package oldfile keeps an output of kafkawriter that must work with every later release.
// Never generate it again. Its generator was given a schema in which Produce ended at version 9,
// so the file knows neither leader hints nor topic ids.
package oldfile

import "github.com/kafkawire/kafkawire/fastcodec"

type Produced struct {
	_      struct{} `kafka:"ThrottleTimeMs"`
	Topics []Topic  `kafka:"Topics"`
}

type Topic struct {
	Name       string       `kafka:"Topic"`
	Partitions []*Partition `kafka:"Partitions"`
}

type Partition struct {
	_       struct{}            `kafka:"LogAppendTimeMs RecordErrors"`
	ID      int32               `kafka:"Partition"`
	Code    fastcodec.ErrorCode `kafka:"ErrorCode"`
	Offset  int64               `kafka:"BaseOffset"`
	Start   int64               `kafka:"LogStartOffset,keepzero"`
	Message *string             `kafka:"ErrorMessage"`
}
