package transactionstate_test

import (
	"errors"
	"fmt"
	"log"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/transactionstate"
)

// Print the partitions that a transaction has written to.
func Example() {
	var record transactionstate.Record // one per goroutine, reused
	if err := record.Parse(ongoing()); err != nil {
		log.Fatal(err)
	}
	key, value := record.TransactionLog()
	if value == nil {
		return // a tombstone, or a record of a later release
	}
	for t := range value.Topics().All() {
		for partition := range t.Partitions().All() {
			fmt.Printf("%s, producer %d: %s-%d\n", key.TransactionalID(), value.ProducerID(), t.Topic(), partition)
		}
	}
	// Output:
	// checkout-1, producer 7: orders-0
	// checkout-1, producer 7: orders-2
}

// ongoing returns the record of an open transaction.
func ongoing() (key, value []byte) {
	id := transactionstate.TransactionLogKeyData{TransactionalID: []byte("checkout-1")}
	state := transactionstate.NewTransactionLogValueData()
	state.ProducerID, state.TransactionStatus = 7, 1
	state.Topics = []transactionstate.TransactionLogValueTopicData{{Topic: []byte("orders"), Partitions: []int32{0, 2}}}
	key, keyErr := id.AppendKey(nil)
	value, valueErr := state.AppendValue(nil, 1)
	if err := errors.Join(keyErr, valueErr); err != nil {
		log.Fatal(err)
	}
	return key, value
}

func TestParseSkipsWhatKafkaSkips(t *testing.T) {
	key, value := ongoing()
	var r transactionstate.Record
	for name, c := range map[string][2][]byte{
		"later type":       {append([]byte{0, 1}, key[2:]...), value},
		"later version":    {key, append([]byte{0, 2}, value[2:]...)},
		"negative version": {key, {0xff, 0xff}},
	} {
		err := errors.Join(r.Parse(key, value), r.Parse(c[0], c[1]))
		if k, v := r.TransactionLog(); err != nil || r.Type() != transactionstate.TypeUnknown || k != nil || v != nil {
			t.Errorf("%s: %v, %v", name, r.Type(), err)
		}
	}
	err := r.Parse(key, nil)
	if k, v := r.TransactionLog(); err != nil || k == nil || v != nil {
		t.Errorf("tombstone: %v, %v, %v", k, v, err)
	}
	if err := r.Parse(key, value[:11]); !errors.Is(err, fastcodec.ErrShort) || !strings.Contains(err.Error(), "ProducerEpoch") {
		t.Errorf("cut value: %v", err)
	}
}
