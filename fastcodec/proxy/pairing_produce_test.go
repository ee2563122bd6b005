package proxy

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// Three functions read acks by its position. This test fails if a new version moves the field.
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
			_, body, err := fastcodec.ParseRequest(payload)
			if err != nil {
				t.Fatal(err)
			}
			if got, ok := quickAcks(payload, uint64(version)); ok != (version >= 3) || ok && got != want {
				t.Errorf("v%d: quickAcks = %d, %v, want %d", version, got, ok, want)
			}
			if got, err := produceAcks(body, version); err != nil || got != want {
				t.Errorf("v%d: produceAcks = %d, %v, want %d", version, got, err, want)
			}
			if got, ok := fastcodec.PeekProduceAcks(payload); !ok || got != want {
				t.Errorf("v%d: PeekProduceAcks = %d, %v, want %d", version, got, ok, want)
			}
		}
	}
}
