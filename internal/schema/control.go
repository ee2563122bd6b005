package schema

import "encoding/binary"

// controlMessages has the messages of KRaft's control records, by their type.
var controlMessages = [...]string{2: "LeaderChangeMessage", "SnapshotHeaderRecord", "SnapshotFooterRecord", "KRaftVersionRecord", "VotersRecord"}

// Control returns the message in the value of a control record, as named finds it. The result is
// nil for a null, a transaction's marker and an unknown type.
//
// Each of these messages has its version as the first field. If there is no such version, Control
// returns version 0, at which Kafka reads them all.
func Control[M any](controlType int16, value []byte, named func(name string, version int16) (*M, error)) (*M, []byte, error) {
	if value == nil || controlType < 0 || int(controlType) >= len(controlMessages) || controlMessages[controlType] == "" {
		return nil, nil, nil
	}
	if len(value) >= 2 {
		if m, err := named(controlMessages[controlType], int16(binary.BigEndian.Uint16(value))); err == nil {
			return m, value, nil
		}
	}
	m, err := named(controlMessages[controlType], 0)
	return m, value, err
}
