package proxy

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// PeekProduceAcks reads acks by its position. This test fails if a new version moves the field.
func TestAcksAreFoundAtEveryVersion(t *testing.T) {
	lowest, highest, _ := fastcodec.Produce.Versions()
	for version := lowest; version <= highest; version++ {
		for _, want := range []int16{-1, 0, 1} {
			request := produce.NewRequestData()
			request.Acks = want
			request.TimeoutMs = 0x02030405
			header := fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: version, ClientID: []byte("me")}
			frame, err := fastcodec.AppendRequest(nil, &header, &request)
			if err != nil {
				t.Fatal(err)
			}
			payload := frame[fastcodec.SizePrefix:]
			if got, ok := fastcodec.PeekProduceAcks(payload); !ok || got != want {
				t.Errorf("v%d: PeekProduceAcks = %d, %v, want %d", version, got, ok, want)
			}
		}
	}
}
