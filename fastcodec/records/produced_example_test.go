package records_test

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Check the records field of a Produce request as a broker does, and find the code for the response.
func ExampleReader_OpenProduced() {
	check := func(field []byte, version int16) (count int, code fastcodec.ErrorCode) {
		// Kafka accepts a batch however well it compresses, and the default Budget doesn't.
		// MaxDecompressed still limits the batch. For clients that you don't trust, keep a
		// Budget, and use one Reader for the whole request.
		r := records.Reader{Budget: math.MaxInt}
		defer r.Release()
		if refused, ok := errors.AsType[fastcodec.CodeError](r.OpenProduced(field, version)); ok {
			return 0, refused.Code
		}
		for r.Next() { // can't fail now
			count++
		}
		return count, fastcodec.CodeNone
	}

	field := repetitiveBatch()
	fmt.Println(check(field, 12))
	fmt.Println(check(field, 6)) // zstd needs version 7
	field[len(field)-1]++
	fmt.Println(check(field, 12))
	// Output:
	// 100 NONE
	// 0 UNSUPPORTED_COMPRESSION_TYPE
	// 0 CORRUPT_MESSAGE
}

// repetitiveBatch returns a batch that compresses well.
func repetitiveBatch() []byte {
	var b records.Builder
	defer b.Release()
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(records.Zstd)
	b.Begin(h)
	for range 100 {
		b.Append(1790000000000, nil, bytes.Repeat([]byte("paid "), 1000))
	}
	batch, err := b.Finish()
	if err != nil {
		log.Fatal(err)
	}
	return bytes.Clone(batch)
}
