package records

import (
	"encoding/binary"
	"strconv"
)

// ControlType is the type of a control record. Brokers write such records to end
// transactions, and in the metadata log. Kafka calls it ControlRecordType.
//
// The comments of the constants name the messages that the values consist of.
type ControlType int16

const (
	ControlAbort          ControlType = iota // EndTxnMarker
	ControlCommit                            // EndTxnMarker
	ControlLeaderChange                      // LeaderChangeMessage
	ControlSnapshotHeader                    // SnapshotHeaderRecord
	ControlSnapshotFooter                    // SnapshotFooterRecord
	ControlKRaftVersion                      // KRaftVersionRecord
	ControlKRaftVoters                       // VotersRecord
)

var controlNames = [...]string{"abort", "commit", "leader change", "snapshot header", "snapshot footer", "KRaft version", "KRaft voters"}

// String returns the type in words.
func (t ControlType) String() string {
	if t >= 0 && int(t) < len(controlNames) {
		return controlNames[t]
	}
	return "control type " + strconv.Itoa(int(t))
}

// ParseControlKey parses the key of a control record. ok is false if the key is too short.
// Kafka ignores records of unknown types, and bytes after the type.
//
// Use ParseEndTxn for the values of ControlAbort and ControlCommit. The others are bodies of
// their messages, always in version 0.
func ParseControlKey(key []byte) (version int16, t ControlType, ok bool) {
	if len(key) < 4 {
		return 0, 0, false
	}
	return int16(binary.BigEndian.Uint16(key)), ControlType(binary.BigEndian.Uint16(key[2:])), true
}

// ParseEndTxn parses the value of ControlAbort and ControlCommit: a version and an
// EndTxnMarker. ok is false if the value is too short.
func ParseEndTxn(value []byte) (version int16, coordinatorEpoch int32, ok bool) {
	if len(value) < 6 {
		return 0, 0, false
	}
	return int16(binary.BigEndian.Uint16(value)), int32(binary.BigEndian.Uint32(value[2:])), true
}

// ControlText says in words what a control record means: "commit, coordinator epoch 3".
func ControlText(r Record) string {
	_, t, ok := ParseControlKey(r.Key())
	if !ok {
		return "unknown control record"
	}
	if t == ControlAbort || t == ControlCommit {
		if _, epoch, ok := ParseEndTxn(r.Value()); ok {
			return t.String() + ", coordinator epoch " + strconv.Itoa(int(epoch))
		}
	}
	return t.String()
}

// AppendEndTxn appends the record that ends a transaction. t is ControlAbort or
// ControlCommit. Brokers write it as the only record of a batch with TransactionalBit,
// ControlBit and a ProducerID. [Builder.Finish] lists the deviations that it refuses.
func (b *Builder) AppendEndTxn(timestamp int64, t ControlType, coordinatorEpoch int32) {
	if !b.exact && b.err == nil && !b.header.Attributes.Has(ControlBit) { // consumers would take it for data
		b.fail(brokenRule("a transaction marker needs a batch with ControlBit"))
	}
	var key [4]byte
	var value [6]byte
	binary.BigEndian.PutUint16(key[2:], uint16(t))
	binary.BigEndian.PutUint32(value[2:], uint32(coordinatorEpoch))
	b.Append(timestamp, key[:], value[:])
}
