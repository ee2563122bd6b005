// This Go plugin imports records and rewrite. Assembly that is unfit for dynamic linking, in this
// module or in a compression library, fails to build or to run in it. It needs cgo:
//
//	go build -buildmode=plugin -o /tmp/plugin.so ./testdata/plugin
//	go run ./testdata/plugin/load /tmp/plugin.so
package main

import (
	"bytes"
	"fmt"

	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// Check compiles an edit, and writes and reads a batch of each codec.
func Check() error {
	if _, err := rewrite.Compile(rewrite.Edits{Topics: rewrite.Prefix("team-a."), Versions: rewrite.Versions{NamesOnly: true}}); err != nil {
		return err
	}
	for codec := records.None; codec <= records.Zstd; codec++ {
		for _, level := range []int{0, 9} {
			if err := roundTrip(codec, level); err != nil {
				return fmt.Errorf("%v, level %d: %w", codec, level, err)
			}
		}
	}
	return nil
}

func roundTrip(codec records.Codec, level int) error {
	const count = 1000
	value := func(i int) []byte { return fmt.Appendf(nil, `{"id":%d,"state":"new","total":%d}`, i, i*i) }
	b := records.Builder{Level: level}
	defer b.Release()
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(codec)
	b.Begin(h)
	for i := range count {
		b.Append(0, nil, value(i))
	}
	field, err := b.Finish()
	if err != nil {
		return err
	}

	var r records.Reader
	defer r.Release()
	if err := r.OpenProduced(field, 7); err != nil {
		return err
	}
	for i := range count {
		if !r.Next() || !bytes.Equal(r.Record().Value(), value(i)) {
			return fmt.Errorf("record %d differs", i)
		}
	}
	return nil
}
