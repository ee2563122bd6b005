// Package consumeroffsets reads and writes the records of Kafka's internal topic
// __consumer_offsets: committed offsets, classic groups, and consumer groups of the new protocol.
// Package layout reads those of share and streams groups.
//
// A [Record] finds the type of a record, and reads its key and value in place:
//
//	var record consumeroffsets.Record // one per goroutine, reused
//	if err := record.Parse(r.Key(), r.Value()); err != nil {
//		return err
//	}
//	if key, value := record.OffsetCommit(); value != nil {
//		fmt.Printf("%s %s-%d: %d\n", key.Group(), key.Topic(), key.Partition(), value.Offset())
//	}
//
// To write a record, fill the structs, and call methods such as [OffsetCommitKeyData.AppendKey]
// and [OffsetCommitValueData.AppendValue].
//
// A key begins with the record's type, and a value with its version. Record, AppendKey and
// AppendValue handle these prefixes. The methods Parse and AppendTo of a single message work on
// the body that follows. Package api describes views and structs, and their lifetimes.
//
// # Transactions
//
// An offset that was committed in a transaction counts only if the transaction commits. Consume
// the topic with read_committed, or follow its markers as the example does. The markers are
// control records, which Record doesn't read.
package consumeroffsets
