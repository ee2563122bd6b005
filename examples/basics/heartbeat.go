package basics

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
)

// AppendHeartbeat appends the frame of a member's Heartbeat request to dst.
func AppendHeartbeat(dst []byte, correlationID int32, group, member string, generation int32) ([]byte, error) {
	req := heartbeat.NewRequestData()
	req.GroupID, req.MemberID, req.GenerationID = []byte(group), []byte(member), generation
	return req.AppendFrame(dst, &fastcodec.RequestHeaderData{Key: fastcodec.Heartbeat, Version: 4, CorrelationID: correlationID})
}

// EncodeHeartbeat adds the frame of a member's Heartbeat request to e.
func EncodeHeartbeat(e *fastcodec.Encoder, h *fastcodec.RequestHeaderData, group, member string, generation int32) error {
	req := heartbeat.NewRequestData()
	req.GroupID, req.MemberID, req.GenerationID = []byte(group), []byte(member), generation
	return e.Append(func(dst []byte) ([]byte, error) { return req.AppendFrame(dst, h) })
}
