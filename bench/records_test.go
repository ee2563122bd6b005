package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/segmentio/kafka-go/protocol"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// The batch that is measured.
const (
	recordCount = 500
	valueSize   = 100
)

// sampleRecords returns records with keys of 14 bytes and JSON as values. Every fifth has
// two headers.
func sampleRecords() []kmsg.Record {
	r := rand.New(rand.NewPCG(3, 5))
	words := []string{"pending", "shipped", "returned", "express", "standard", "gift", "priority", "international", "warehouse", "customer"}
	all := make([]kmsg.Record, recordCount)
	var delta int64
	for i := range all {
		k := &all[i]
		k.TimestampDelta64, k.TimestampDelta, k.OffsetDelta = delta, int32(delta), int32(i)
		delta += int64(r.IntN(20))
		k.Key = fmt.Appendf(nil, "customer-%05d", r.IntN(100000))
		value := fmt.Appendf(nil, `{"order":%d,"amount":%d.%02d,"currency":"EUR","state":"%s","note":"`, 1000000+r.IntN(9000000), r.IntN(1000), r.IntN(100), words[r.IntN(len(words))])
		for len(value) < valueSize-2 {
			value = append(value, words[r.IntN(len(words))]...)
			value = append(value, ' ')
		}
		k.Value = append(value[:valueSize-2], `"}`...)
		if i%5 == 0 {
			k.Headers = []kmsg.Header{
				{Key: "traceparent", Value: fmt.Appendf(nil, "00-%016x%016x-%016x-01", r.Uint64(), r.Uint64(), r.Uint64())},
				{Key: "content-type", Value: []byte("application/json")},
			}
		}
		k.Length = kmsgLength(k)
	}
	return all
}

// kmsgLength returns the length of a record, which users of kmsg have to set.
func kmsgLength(r *kmsg.Record) int32 {
	n := 1 + kbin.VarlongLen(r.TimestampDelta64) + kbin.VarintLen(r.OffsetDelta) +
		kbin.VarintLen(int32(len(r.Key))) + len(r.Key) + kbin.VarintLen(int32(len(r.Value))) + len(r.Value) +
		kbin.VarintLen(int32(len(r.Headers)))
	for _, h := range r.Headers {
		n += kbin.VarintLen(int32(len(h.Key))) + len(h.Key) + kbin.VarintLen(int32(len(h.Value))) + len(h.Value)
	}
	return int32(n)
}

const firstTimestamp = 1700000000000

// sampleBatch returns a batch of the records.
func sampleBatch(all []kmsg.Record, codec records.Codec) []byte {
	var b records.Builder
	h := records.NewBatchHeader()
	h.BaseTimestamp, h.Attributes = firstTimestamp, h.Attributes.WithCodec(codec)
	b.Begin(h)
	var d records.RecordData
	for i := range all {
		recordData(&d, &all[i])
		b.AppendRecord(&d)
	}
	batch, err := b.Finish()
	must(err)
	return batch
}

func recordData(d *records.RecordData, k *kmsg.Record) {
	d.TimestampDelta, d.OffsetDelta, d.Key, d.Value, d.Headers = k.TimestampDelta64, k.OffsetDelta, k.Key, k.Value, d.Headers[:0]
	for _, h := range k.Headers {
		d.Headers = append(d.Headers, records.Header{Key: []byte(h.Key), Value: h.Value})
	}
}

// BenchmarkRecords works on one batch. Its peers are also franz-go's kgo and segmentio's kafka-go.
func BenchmarkRecords(b *testing.B) {
	all := sampleRecords()
	plain := sampleBatch(all, records.None)
	in := func(name string) input {
		return input{name: name, bytes: len(plain), item: "record", items: recordCount}
	}
	var reader records.Reader
	for codec := records.None; codec <= records.Zstd; codec++ {
		data := sampleBatch(all, codec)
		name := "read " + codec.String()
		sides := []side{{kafkawire, func() { sink = iterate(&reader, parseBatch(data)) }}, {"kgo", func() { sink = kgoIterate(data) }}}
		if codec == records.None {
			name, sides = "read", append(sides, side{"kafka-go", func() { sink = segmentioIterate(data) }})
		}
		compare(b, in(name), sides)
	}
	compare(b, in("verify and read"), withKmsg(func() {
		batch := parseBatch(plain)
		must(batch.CheckCRC())
		sink = iterate(&reader, batch)
	}, func() {
		checkCRC(plain)
		sink = kmsgIterate(plain)
	}))
	ours, theirs := builders(all)
	compare(b, in("build"), withKmsg(func() { written = ours() }, func() { written = theirs() }))
	compare(b, in("add a header"), addHeaderSides(plain))

	empty := bytes.Repeat(sampleBatch(nil, records.None), recordCount)
	compare(b, input{name: "batch headers", bytes: len(empty), item: "batch", items: recordCount},
		withKmsg(func() { sink = readHeaders(empty) }, func() { sink = kmsgHeaders(empty) }))
}

func parseBatch(b []byte) records.Batch {
	batch, err := records.ParseBatch(b)
	must(err)
	return batch
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checkCRC(batch []byte) {
	if crc32.Checksum(batch[21:], castagnoli) != binary.BigEndian.Uint32(batch[17:]) {
		panic("wrong checksum")
	}
}

// addHeaderSides verify a batch and write it again with one more header in each record.
func addHeaderSides(batch []byte) []side {
	const name = "gateway"
	key, value := []byte(name), []byte("eu")
	var m records.Mapper
	var x kmsg.Record
	out, encoded := make([]byte, 0, 2*len(batch)), make([]byte, 0, 2*len(batch))
	return withKmsg(func() {
		var err error
		written, _, err = m.Map(out, batch, func(_ records.Record, e *records.Edit) bool {
			e.AddHeader(key, value)
			return true
		})
		must(err)
	}, func() {
		checkCRC(batch)
		var k kmsg.RecordBatch
		must(k.ReadFrom(batch))
		in := k.Records
		for k.Records = encoded; len(in) > 0; {
			length, n := kbin.Varint(in)
			must(x.UnsafeReadFrom(in[:n+int(length)]))
			in = in[n+int(length):]
			x.Headers = append(x.Headers, kmsg.Header{Key: name, Value: value})
			x.Length = kmsgLength(&x)
			k.Records = x.AppendTo(k.Records)
		}
		k.Length = int32(49 + len(k.Records))
		written = k.AppendTo(out)
		binary.BigEndian.PutUint32(written[17:], crc32.Checksum(written[21:], castagnoli))
	})
}

// iterate reads every record.
func iterate(r *records.Reader, b records.Batch) (sum uint64) {
	for r.OpenBatch(b); r.Next(); {
		x := r.Record()
		sum += uint64(x.Offset()) + uint64(x.Timestamp()) + uint64(len(x.Key())) + uint64(len(x.Value())) + uint64(x.Headers().Len())
	}
	must(r.Err())
	return sum
}

func kmsgIterate(b []byte) (sum uint64) {
	var batch kmsg.RecordBatch
	must(batch.ReadFrom(b))
	for in := batch.Records; len(in) > 0; {
		length, n := kbin.Varint(in)
		end := n + int(length)
		if n <= 0 || length < 0 || end > len(in) {
			panic("length")
		}
		var x kmsg.Record
		must(x.ReadFrom(in[:end]))
		in = in[end:]
		sum += uint64(batch.FirstOffset+int64(x.OffsetDelta)) + uint64(batch.FirstTimestamp+x.TimestampDelta64) + uint64(len(x.Key)) + uint64(len(x.Value)) + uint64(len(x.Headers))
	}
	return sum
}

var decompressor = kgo.DefaultDecompressor()

func kgoIterate(b []byte) (sum uint64) {
	p := kmsg.FetchResponseTopicPartition{RecordBatches: b}
	got, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{DisableCRCValidation: true, Topic: "t"}, &p, decompressor, nil)
	must(got.Err)
	for _, x := range got.Records {
		sum += uint64(x.Offset) + uint64(x.Timestamp.UnixMilli()) + uint64(len(x.Key)) + uint64(len(x.Value)) + uint64(len(x.Headers))
	}
	return sum
}

// segmentioIterate also compares the checksum, which can't be switched off.
func segmentioIterate(b []byte) (sum uint64) {
	var set protocol.RecordSet
	field := append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...)
	_, err := set.ReadFrom(bytes.NewReader(field))
	must(err)
	for {
		x, err := set.Records.ReadRecord()
		if err == io.EOF {
			return sum
		}
		must(err)
		sum += uint64(x.Offset) + uint64(x.Time.UnixMilli()) + uint64(x.Key.Len()) + uint64(x.Value.Len()) + uint64(len(x.Headers))
	}
}

// readHeaders reads all fields of batch headers.
func readHeaders(field []byte) (sum uint64) {
	it := records.Batches(field)
	for it.Next() {
		b := it.Batch()
		sum += uint64(b.BaseOffset()) + uint64(b.Size()) + uint64(b.LeaderEpoch()) + uint64(b.Magic()) + uint64(b.CRC()) + uint64(b.Attributes()) + uint64(b.LastOffsetDelta()) +
			uint64(b.BaseTimestamp()) + uint64(b.MaxTimestamp()) + uint64(b.ProducerID()) + uint64(b.ProducerEpoch()) + uint64(b.BaseSequence()) + uint64(b.Count())
	}
	must(it.Err())
	return sum
}

func kmsgHeaders(field []byte) (sum uint64) {
	for len(field) > 0 {
		size := 12 + int(binary.BigEndian.Uint32(field[8:]))
		var b kmsg.RecordBatch
		must(b.ReadFrom(field[:size]))
		field = field[size:]
		sum += uint64(b.FirstOffset) + uint64(size) + uint64(b.PartitionLeaderEpoch) + uint64(b.Magic) + uint64(uint32(b.CRC)) + uint64(b.Attributes) + uint64(b.LastOffsetDelta) +
			uint64(b.FirstTimestamp) + uint64(b.MaxTimestamp) + uint64(b.ProducerID) + uint64(b.ProducerEpoch) + uint64(b.FirstSequence) + uint64(b.NumRecords)
	}
	return sum
}

// builders return the batch that they write, until they are called again. With kmsg, users
// also set the length of each record, and pass the records to the batch as bytes.
func builders(all []kmsg.Record) (ours, theirs func() []byte) {
	var b records.Builder
	data := make([]records.RecordData, len(all))
	for i := range all {
		recordData(&data[i], &all[i])
	}
	batch, encoded := make([]byte, 0, 1<<20), make([]byte, 0, 1<<20)
	return func() []byte {
			h := records.NewBatchHeader()
			h.BaseTimestamp = firstTimestamp
			b.Release()
			b.Begin(h)
			for i := range data {
				b.AppendRecord(&data[i])
			}
			batch, err := b.Finish()
			must(err)
			return batch
		}, func() []byte {
			encoded = encoded[:0]
			for i := range all {
				all[i].Length = kmsgLength(&all[i])
				encoded = all[i].AppendTo(encoded)
			}
			k := kmsg.RecordBatch{
				Length: int32(49 + len(encoded)), PartitionLeaderEpoch: -1, Magic: 2, LastOffsetDelta: int32(len(all) - 1),
				FirstTimestamp: firstTimestamp, MaxTimestamp: firstTimestamp + all[len(all)-1].TimestampDelta64,
				ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: int32(len(all)), Records: encoded,
			}
			batch = k.AppendTo(batch[:0])
			binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], castagnoli))
			return batch
		}
}
