// An answer to DescribeQuorum that is written straight from the model, without a struct.

package basics

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
)

// DirectQuorumHandler writes the same bytes as QuorumHandler. It is its own response: a fastcodec.Appender.
type DirectQuorumHandler struct {
	req        describequorum.Request
	quorum     *Quorum
	topics     []askedTopic
	partitions []int32 // of all topics, in order
}

type askedTopic struct {
	name       []byte
	partitions int
}

// Answer returns a response that is valid until the next call, and while body is.
// It reads q only when it is written, so leave q unchanged until then.
func (x *DirectQuorumHandler) Answer(q *Quorum, body []byte, version int16) (fastcodec.Appender, error) {
	if err := x.req.Parse(body, version); err != nil {
		return nil, err
	}
	x.quorum, x.topics, x.partitions = q, x.topics[:0], x.partitions[:0]
	// An array's length precedes its elements, so count them first.
	for asked := range x.req.Partitions() {
		if n := len(x.topics); n == 0 || !bytes.Equal(x.topics[n-1].name, asked.Topic()) {
			x.topics = append(x.topics, askedTopic{name: asked.Topic()})
		}
		x.topics[len(x.topics)-1].partitions++
		x.partitions = append(x.partitions, asked.Partition())
	}
	return x, nil
}

// APIKey lets the Encoder refuse this body after the header of another API.
func (x *DirectQuorumHandler) APIKey() fastcodec.APIKey { return fastcodec.DescribeQuorum }

// MessageName lets it refuse this body after the header of a request.
func (x *DirectQuorumHandler) MessageName() string { return quorumResponse }

const (
	quorumResponse = "DescribeQuorumResponse"

	emptyString = 1 // a compact length is the length plus 1
	noTags      = 0 // ends each struct
)

// AppendTo appends the response's body. After an error, it returns dst as it was.
func (x *DirectQuorumHandler) AppendTo(dst []byte, version int16) ([]byte, error) {
	if version < 0 || version > 2 { // a later version may have more fields
		return dst, fastcodec.VersionError(quorumResponse, version, 0, 2)
	}
	b := appendError(dst, fastcodec.CodeNone, version)
	b = fastcodec.AppendCompactLength(b, len(x.topics))
	described := false // only once, or a small request could get a huge response
	rest := x.partitions
	for _, t := range x.topics {
		b = fastcodec.AppendCompactString(b, t.name) // Parse has checked its length
		b = fastcodec.AppendCompactLength(b, t.partitions)
		for _, partition := range rest[:t.partitions] {
			b = binary.BigEndian.AppendUint32(b, uint32(partition))
			if described || string(t.name) != "__cluster_metadata" || partition != 0 {
				b = appendPartition(b, fastcodec.CodeUnknownTopicOrPartition, &Quorum{}, version)
				continue
			}
			described = true
			b = appendPartition(b, fastcodec.CodeNone, x.quorum, version)
		}
		rest = rest[t.partitions:]
		b = append(b, noTags)
	}
	if version >= 2 {
		var err error
		if b, err = appendNodes(b, x.quorum.Voters); err != nil {
			return dst, err
		}
	}
	return append(b, noTags), nil
}

func appendError(b []byte, code fastcodec.ErrorCode, version int16) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(code))
	if version >= 2 {
		b = append(b, emptyString) // ErrorMessage
	}
	return b
}

// appendPartition appends the fields that follow the partition's number.
func appendPartition(b []byte, code fastcodec.ErrorCode, q *Quorum, version int16) []byte {
	b = appendError(b, code, version)
	b = binary.BigEndian.AppendUint32(b, uint32(q.Leader))
	b = binary.BigEndian.AppendUint32(b, uint32(q.Epoch))
	b = binary.BigEndian.AppendUint64(b, uint64(q.HighWatermark))
	b = appendReplicas(b, q.Voters, version)
	b = appendReplicas(b, q.Observers, version)
	return append(b, noTags)
}

func appendReplicas(b []byte, replicas []Replica, version int16) []byte {
	b = fastcodec.AppendCompactLength(b, len(replicas))
	if version < 2 {
		return appendOldReplicas(b, replicas, version)
	}
	// Replicas are most of the body, so each gets its room at once.
	const size = 45
	b = slices.Grow(b, size*len(replicas))
	for i := range replicas {
		r, w := &replicas[i], b[len(b):len(b)+size]
		binary.BigEndian.PutUint32(w[0:4], uint32(r.ID))
		*(*[16]byte)(w[4:20]) = r.Directory
		binary.BigEndian.PutUint64(w[20:28], uint64(r.End))
		binary.BigEndian.PutUint64(w[28:36], uint64(r.LastFetchMs))
		binary.BigEndian.PutUint64(w[36:44], uint64(r.CaughtUpMs))
		w[44] = noTags
		b = b[:len(b)+size]
	}
	return b
}

func appendOldReplicas(b []byte, replicas []Replica, version int16) []byte {
	for i := range replicas {
		r := &replicas[i]
		b = binary.BigEndian.AppendUint32(b, uint32(r.ID))
		b = binary.BigEndian.AppendUint64(b, uint64(r.End))
		if version >= 1 {
			b = binary.BigEndian.AppendUint64(b, uint64(r.LastFetchMs))
			b = binary.BigEndian.AppendUint64(b, uint64(r.CaughtUpMs))
		}
		b = append(b, noTags)
	}
	return b
}

func appendNodes(b []byte, voters []Replica) ([]byte, error) {
	b = fastcodec.AppendCompactLength(b, len(voters))
	for i := range voters {
		voter := &voters[i]
		b = binary.BigEndian.AppendUint32(b, uint32(voter.ID))
		b = fastcodec.AppendCompactLength(b, len(voter.Listeners))
		for j := range voter.Listeners {
			l := &voter.Listeners[j]
			if len(l.Name) > fastcodec.MaxString || len(l.Host) > fastcodec.MaxString {
				return nil, tooLong(i, j, l)
			}
			b = appendString(b, l.Name)
			b = appendString(b, l.Host)
			b = binary.BigEndian.AppendUint16(b, l.Port)
			b = append(b, noTags)
		}
		b = append(b, noTags)
	}
	return b, nil
}

// tooLong returns the error that a struct gives for a listener of a node.
func tooLong(node, listener int, l *Listener) error {
	err := &fastcodec.Error{Message: quorumResponse, Version: 2, Offset: -1, Err: fastcodec.ErrTooLong, Want: "at most 32767 bytes"}
	field := "Host"
	if len(l.Name) > fastcodec.MaxString {
		field = "Name"
	}
	err.Path.Prepend(field, -1)
	err.Path.Prepend("Listeners", listener)
	err.Path.Prepend("Nodes", node)
	return err
}

// appendString is like fastcodec.AppendCompactString for a string whose length has been checked.
func appendString(b []byte, s string) []byte {
	b = fastcodec.AppendCompactLength(b, len(s))
	return append(b, s...)
}
