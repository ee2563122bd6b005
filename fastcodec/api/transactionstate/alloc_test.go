package transactionstate_test

import (
	"errors"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/api/transactionstate"
	"github.com/kafkawire/kafkawire/fastcodec/internal/encode"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestReadingAndWritingAllocateNothing(t *testing.T) {
	id := transactionstate.TransactionLogKeyData{TransactionalID: []byte("checkout-1")}
	state := transactionstate.NewTransactionLogValueData()
	state.Topics = []transactionstate.TransactionLogValueTopicData{{Topic: []byte("orders"), Partitions: []int32{0, 2}}}
	var r transactionstate.Record
	var key, value []byte
	var errs [3]error
	n := testenv.Allocations(100, func() {
		key, errs[0] = id.AppendKey(key[:0])
		value, errs[1] = state.AppendValue(value[:0], 1)
		errs[2] = r.Parse(key, value)
	})
	if err := errors.Join(errs[:]...); err != nil || n > 0 && !encode.Debug {
		t.Errorf("%d allocations, %v", n, err)
	}
}
