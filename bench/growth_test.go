package main

import (
	"fmt"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

// BenchmarkGrowth shows how the time grows with a Metadata response, and with the goroutines per
// CPU that share the Encoder's pool.
func BenchmarkGrowth(b *testing.B) {
	for _, n := range []int{1, 64, 4096} {
		f := frame{sample.Metadata("", 1, 1, n, 1)}
		in := input{name: fmt.Sprint("read ", n), bytes: len(f.Body), item: "partition", items: n}
		compare(b, in, readSides(&f, true))
		in.name = fmt.Sprint("write ", n)
		compare(b, in, writeSides(&f))
	}
	header := fastcodec.RequestHeaderData{Key: fastcodec.Heartbeat, Version: 4, ClientID: []byte("checkout")}
	req := heartbeat.RequestData{GroupID: []byte("payments"), MemberID: []byte("consumer-1")}
	for _, n := range []int{1, 16, 256} {
		b.Run(fmt.Sprintf("input=goroutines %d/codec=%s", n, kafkawire), func(b *testing.B) {
			b.ReportAllocs()
			b.SetParallelism(n)
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					var e fastcodec.Encoder
					must(e.Request(&header, &req))
					e.Release()
				}
			})
		})
	}
}
