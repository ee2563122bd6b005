package layout

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/refusal"
)

// ErrNoRefusal means that no response could tell the client of a refusal. Close the connection.
var ErrNoRefusal = refusal.ErrNoRefusal

// AppendRefusal appends the body of the error response to the body of a request. As in Kafka's own
// error responses, it repeats the request's topics, partitions, groups or other elements, and has
// the code and the message wherever clients look for them. An empty message is written as null,
// and a long one is cut to 32,767 bytes. A topic with an id and an empty name gets a null name, in
// the versions that have one. AppendRefusal allocates nothing if dst has room.
//
// Unlike Kafka's, a refusal of Metadata, or of Fetch from version 13, has an outer code only if the
// request has no topics or partitions to carry it. A refusal of Metadata has no brokers, and Java's
// client ignores it unless the caller adds them. A refusal of Fetch at versions 7 to 12 has the
// outer code too, as Kafka's does; Java's consumer reports it only if the caller sets that to 0.
// From version 13, Kafka sets only the outer code, which makes consumers retry without reporting it.
//
// There are three more differences from Kafka's getErrorResponse. Elements keep the order of the
// request, topics without partitions stay, and the results of DescribeUserScramCredentials name
// their users.
//
// A refusal never looks like success. The error is [ErrNoRefusal] if code is 0, if a Produce
// request has acks 0, or if the response has no field for the code, as with Metadata for all topics
// before version 13. Kafka's response would look like success in that last case.
// The error wraps fastcodec.ErrFrameSize if the response would exceed
// fastcodec.DefaultLimits.Frame. Other errors are those of [For] and [Message.Check]. After an
// error, dst is returned at its old length.
func AppendRefusal(dst []byte, key fastcodec.APIKey, version int16, request []byte, code fastcodec.ErrorCode, message string) ([]byte, error) {
	m, err := For(key, false, version)
	if err != nil {
		return dst, err
	}
	if dst, err = refusal.Append(dst, key, version, request, code, message); err == refusal.ErrMalformed {
		_, err = m.Check(request)
	}
	return dst, err
}
