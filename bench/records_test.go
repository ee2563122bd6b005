package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sync"
	"testing"

	"github.com/segmentio/kafka-go/protocol"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/bench/varied"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/unsafeio/vector"
)

// recordCount records are too many for the branch predictor to learn, and fit the last cache.
const recordCount = 10_000

var sampleBatches = sync.OnceValue(func() []varied.Batch { return varied.Batches(recordCount) })

// encodedBatches returns each of the sample's batches with a codec.
func encodedBatches(codec records.Codec) (all [][]byte) {
	for _, batch := range sampleBatches() {
		data, err := batch.Encode(codec)
		must(err)
		all = append(all, data)
	}
	return all
}

// sumOf returns an operation that adds up the results of f for all elements.
func sumOf[T any](all []T, f func(T) uint64) func() {
	return func() {
		sink = 0
		for _, x := range all {
			sink += f(x)
		}
	}
}

// withScalar returns the sides of kafkawire, kmsg, and kafkawire without vector instructions.
func withScalar(ours, theirs func()) []side {
	return append(withKmsg(ours, theirs), side{"scalar", func() { vector.Only(0, ours) }})
}

// BenchmarkCRC computes checksums of 1 MB in pieces, at alignments that vary.
func BenchmarkCRC(b *testing.B) {
	fmt.Println("instructions:", vector.InUse())
	data := slices.Concat(encodedBatches(records.None)...)
	for _, size := range []int{1 << 10, 128 << 10} {
		var pieces [][]byte
		for i := range 1 << 20 / size {
			pieces = append(pieces, data[21+i*(size+1):][:size-i%64])
		}
		compare(b, input{name: fmt.Sprint(size>>10, " KB"), bytes: 1 << 20, item: "checksum", items: len(pieces)}, []side{
			{kafkawire, sumOf(pieces, func(p []byte) uint64 { return uint64(vector.UpdateCRC(0, p)) })},
			{"crc32", sumOf(pieces, func(p []byte) uint64 { return uint64(crc32.Checksum(p, castagnoli)) })},
		})
	}
}

// BenchmarkRecords works on batches that vary. Its peers are also franz-go's kgo and segmentio's
// kafka-go.
func BenchmarkRecords(b *testing.B) {
	plain := encodedBatches(records.None)
	segment := slices.Concat(plain...)
	in := func(name string) input {
		return input{name: name, bytes: len(segment), item: "record", items: recordCount}
	}
	read := func(r *records.Reader) func([]byte) uint64 {
		return func(batch []byte) uint64 {
			r.OpenBatch(parseBatch(batch))
			return iterate(r)
		}
	}
	// Either all sides of a row verify checksums, or none.
	reader, verifying := records.Reader{IgnoreCRC: true}, records.Reader{}
	compare(b, in("read"), []side{{kafkawire, sumOf(plain, read(&reader))}, {"kgo", sumOf(plain, kgoIterate)}})
	verified := withScalar(sumOf(plain, read(&verifying)), sumOf(plain, func(data []byte) uint64 {
		checkCRC(data)
		return kmsgIterate(data)
	}))
	compare(b, in("verify and read"), append(verified, side{"kafka-go", sumOf(plain, segmentioIterate)}))
	ours, theirs := builders()
	compare(b, in("build"), withScalar(sumOf(ours, storedCRC), sumOf(theirs, storedCRC)))
	compare(b, in("add a header"), addHeaderSides(plain))

	for codec := records.Gzip; codec <= records.Zstd; codec++ {
		data := encodedBatches(codec)
		compare(b, in("read "+codec.String()), []side{{kafkawire, sumOf(data, read(&reader))}, {"kgo", sumOf(data, kgoIterate)}})
		if codec == records.Snappy || codec == records.LZ4 {
			strict := records.Reader{Strict: true, IgnoreCRC: true}
			compare(b, in("Strict "+codec.String()), []side{{kafkawire, sumOf(data, read(&strict))}, {"plain reading", sumOf(data, read(&reader))}})
		}
	}

	// Only Open knows that a field is too large for the cache, and prefetches.
	copies := 256<<20/len(segment) + 1
	large := bytes.Repeat(segment, copies)
	compare(b, input{name: "read 256 MB", bytes: len(large), item: "record", items: copies * recordCount}, []side{
		{kafkawire, func() { reader.Open(large); sink = iterate(&reader) }},
		{"OpenBatch", func() {
			sink = 0
			for batches := records.Batches(large); batches.Next(); {
				reader.OpenBatch(batches.Batch())
				sink += iterate(&reader)
			}
		}},
	})

	compare(b, input{name: "batch headers", bytes: len(plain) * records.BatchHeaderSize, item: "batch", items: len(plain)},
		withKmsg(func() { sink = readHeaders(segment) }, func() { sink = kmsgHeaders(segment) }))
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

// crcOf returns the checksum that a batch has, which stands for its bytes in a result.
func crcOf(batch []byte) uint64 { return uint64(binary.BigEndian.Uint32(batch[17:])) }

func storedCRC(build func() []byte) uint64 { return crcOf(build()) }

// addHeaderSides verify each batch and write it again with one more header in each record.
func addHeaderSides(batches [][]byte) []side {
	const name = "gateway"
	key, value := []byte(name), []byte("eu")
	var m records.Mapper
	var x kmsg.Record
	out, encoded := make([]byte, 0, 1<<20), make([]byte, 0, 1<<20)
	return withScalar(sumOf(batches, func(batch []byte) uint64 {
		batch, _, err := m.Map(out, batch, func(_ records.Record, e *records.Edit) bool {
			e.AddHeader(key, value)
			return true
		})
		must(err)
		return crcOf(batch)
	}), sumOf(batches, func(batch []byte) uint64 {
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
		return crcOf(kmsgBatch(out, &k))
	}))
}

// kmsgBatch appends a batch with its length and checksum, which users of kmsg have to set.
func kmsgBatch(dst []byte, k *kmsg.RecordBatch) []byte {
	k.Length = int32(49 + len(k.Records))
	batch := k.AppendTo(dst)
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], castagnoli))
	return batch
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

// iterate reads every record of what r has opened.
func iterate(r *records.Reader) (sum uint64) {
	for r.Next() {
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
		sum += uint64(x.Offset) + uint64(x.Time.UnixMilli()) + uint64(x.Value.Len()) + uint64(len(x.Headers))
		if x.Key != nil {
			sum += uint64(x.Key.Len())
		}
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

// builders returns a function for each of the sample's batches, which writes it. The result is
// valid until the next call. With kmsg, users also set the length of each record, and pass the
// records to the batch as bytes.
func builders() (ours, theirs []func() []byte) {
	var b records.Builder
	out, encoded := make([]byte, 0, 1<<20), make([]byte, 0, 1<<20)
	for _, data := range sampleBatches() {
		ours = append(ours, func() []byte {
			h := records.NewBatchHeader()
			h.BaseTimestamp = varied.FirstTimestamp
			b.Release()
			b.Begin(h)
			for i := range data {
				b.AppendRecord(&data[i])
			}
			batch, err := b.Finish()
			must(err)
			return batch
		})
		all := make([]kmsg.Record, len(data))
		for i, d := range data {
			all[i] = kmsg.Record{TimestampDelta64: d.TimestampDelta, OffsetDelta: d.OffsetDelta, Key: d.Key, Value: d.Value}
			for _, h := range d.Headers {
				all[i].Headers = append(all[i].Headers, kmsg.Header{Key: string(h.Key), Value: h.Value})
			}
		}
		theirs = append(theirs, func() []byte {
			k := kmsg.RecordBatch{
				PartitionLeaderEpoch: -1, Magic: 2, LastOffsetDelta: int32(len(all) - 1),
				FirstTimestamp: varied.FirstTimestamp, MaxTimestamp: varied.FirstTimestamp + all[len(all)-1].TimestampDelta64,
				ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: int32(len(all)), Records: encoded,
			}
			for i := range all {
				all[i].Length = kmsgLength(&all[i])
				k.Records = all[i].AppendTo(k.Records)
			}
			return kmsgBatch(out, &k)
		})
	}
	return ours, theirs
}
