package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

var (
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
	decompressor = kgo.DefaultDecompressor()
	franzCodecs  = map[records.Codec]kgo.CompressionCodec{
		records.Gzip: kgo.GzipCompression(), records.Snappy: kgo.SnappyCompression(),
		records.LZ4: kgo.Lz4Compression(), records.Zstd: kgo.ZstdCompression(),
	}
)

// The places in a batch of its checksum and of the bytes that it covers, and the size of the
// header after its length.
const crcAt, checkedAt, headerAfterLength = 17, 21, 49

// franzJobs read as kgo's consumer does. kgo doesn't export its writer of batches, so they write
// with kmsg and kgo's compressor.
func franzJobs(s set) map[string]job {
	read := func(func([]byte)) (sum uint64) {
		for _, batch := range s.batches {
			partition := kmsg.FetchResponseTopicPartition{RecordBatches: batch}
			got, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &partition, decompressor, nil)
			must(got.Err)
			for _, x := range got.Records {
				sum += recordSum(x.Offset, x.Timestamp.UnixMilli(), x.Key, x.Value, len(x.Headers))
			}
		}
		return sum
	}

	var w franzWriter
	if codec, ok := franzCodecs[s.codec]; ok {
		var err error
		w.compressor, err = kgo.DefaultCompressor(codec)
		must(err)
	}
	var batches [][]kmsg.Record
	for _, all := range s.records {
		batches = append(batches, kmsgRecords(all))
	}
	build := func(emit func([]byte)) uint64 {
		for i, all := range batches {
			for j := range all {
				w.add(&all[j])
			}
			first, last := s.records[i][0].timestamp, len(all)-1
			emit(w.finish(&kmsg.RecordBatch{
				PartitionLeaderEpoch: -1, Magic: 2, Attributes: int16(s.codec), LastOffsetDelta: int32(last),
				FirstTimestamp: first, MaxTimestamp: first + all[last].TimestampDelta64,
				ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: int32(len(all)),
			}))
		}
		return 0
	}

	var x kmsg.Record
	added := kmsg.Header{Key: headerKey, Value: []byte(headerValue)}
	edit := func(emit func([]byte)) uint64 {
		for _, data := range s.batches {
			var batch kmsg.RecordBatch
			must(batch.UnsafeReadFrom(data))
			if crc32.Checksum(data[checkedAt:], castagnoli) != uint32(batch.CRC) {
				must(errors.New("wrong checksum"))
			}
			in, err := decompressor.Decompress(batch.Records, kgo.CompressionCodecType(s.codec))
			must(err)
			for len(in) > 0 {
				length, n := kbin.Varint(in)
				must(x.UnsafeReadFrom(in[:n+int(length)]))
				in = in[n+int(length):]
				x.Headers = append(x.Headers, added)
				w.add(&x)
			}
			emit(w.finish(&batch))
		}
		return 0
	}
	return map[string]job{"read": read, "build": build, "edit": edit}
}

func kmsgRecords(all []record) []kmsg.Record {
	list := make([]kmsg.Record, len(all))
	for i, x := range all {
		list[i] = kmsg.Record{TimestampDelta64: x.timestamp - all[0].timestamp, OffsetDelta: int32(i), Key: x.key, Value: x.value}
		for _, h := range x.headers {
			list[i].Headers = append(list[i].Headers, kmsg.Header{Key: string(h.Key), Value: h.Value})
		}
	}
	return list
}

// A franzWriter writes batches, and keeps its buffers.
type franzWriter struct {
	compressor   kgo.Compressor // or nil
	plain, batch []byte
	compressed   bytes.Buffer
}

// add appends a record. Users of kmsg have to set its length.
func (w *franzWriter) add(x *kmsg.Record) {
	field := func(size int) int { return kbin.VarintLen(int32(size)) + size }
	n := 1 + kbin.VarlongLen(x.TimestampDelta64) + kbin.VarintLen(x.OffsetDelta)
	n += field(len(x.Key)) + field(len(x.Value)) + kbin.VarintLen(int32(len(x.Headers)))
	for _, h := range x.Headers {
		n += field(len(h.Key)) + field(len(h.Value))
	}
	x.Length = int32(n)
	w.plain = x.AppendTo(w.plain)
}

// finish returns a batch with the added records. It is valid until the next call.
func (w *franzWriter) finish(b *kmsg.RecordBatch) []byte {
	b.Records, w.plain = w.plain, w.plain[:0]
	if w.compressor != nil {
		w.compressed.Reset()
		b.Records, _ = w.compressor.Compress(&w.compressed, b.Records)
	}
	b.Length = int32(headerAfterLength + len(b.Records))
	w.batch = b.AppendTo(w.batch[:0])
	binary.BigEndian.PutUint32(w.batch[crcAt:], crc32.Checksum(w.batch[checkedAt:], castagnoli))
	return w.batch
}
