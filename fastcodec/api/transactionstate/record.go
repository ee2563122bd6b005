// Package transactionstate reads and writes the records of Kafka's internal topic
// __transaction_state. Each holds the state of the latest transaction of a transactional id.
//
// A [Record] reads a record's key and value in place:
//
//	var record transactionstate.Record // one per goroutine, reused
//	if err := record.Parse(r.Key(), r.Value()); err != nil {
//		return err
//	}
//	if key, value := record.TransactionLog(); value != nil {
//		fmt.Printf("%s: producer %d\n", key.TransactionalID(), value.ProducerID())
//	}
//
// To write a record, fill the structs, and call [TransactionLogKeyData.AppendKey] and
// [TransactionLogValueData.AppendValue].
//
// A key begins with the record's type, and a value with its version. Record, AppendKey and
// AppendValue handle these prefixes. The methods Parse and AppendTo of a single message work on
// the body that follows. Package api describes views and structs, and their lifetimes.
package transactionstate

// Parse finds the type of a record from its key, and checks the key and the value. The views
// then read them in place: leave them unchanged. A nil value is a tombstone, so
// Parse(key, nil) reads only the key.
//
// A type or a value's version that this package lacks is no error: the record has TypeUnknown.
// Kafka's coordinator skips both with a warning.
//
// An error is a *fastcodec.Error. Its Offset counts from the end of the type or version.
func (r *Record) Parse(key, value []byte) error { return r.parse(key, value) }
