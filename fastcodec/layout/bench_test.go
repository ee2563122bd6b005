package layout_test

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
	messages "github.com/kafkawire/kafkawire/internal/testkit/sample"
)

func BenchmarkCheck(b *testing.B) {
	for _, f := range []messages.Frame{messages.SmallQuorum(), messages.Quorum3x5x5(), messages.Metadata10x12(), messages.Metadata100x10()} {
		b.Run(f.Name, func(b *testing.B) {
			m, err := layout.For(f.Key, f.Response, f.Version)
			if err != nil {
				b.Fatal(err)
			}
			b.SetBytes(int64(len(f.Body)))
			b.ReportAllocs()
			for b.Loop() {
				if _, err := m.Check(f.Body); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
