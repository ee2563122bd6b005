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
// An offset that was committed in a transaction counts only if the transaction commits. Follow the
// markers as the example does, separately for each partition. The markers are control records,
// which Record doesn't read.
//
// A consumer with read_committed leaves aborted offsets out, too, but an open transaction then holds
// back the later commits of all groups in its partition. In a Fetch request of your own,
// IsolationLevel 1 isn't enough: the broker sends aborted records, and only lists their transactions.
//
// # Unreadable values
//
// An error concerns one record. A program that wants only offsets finds the type with
// Parse(key, nil) first, as the example does, so that a group's value can't stop it.
package consumeroffsets
