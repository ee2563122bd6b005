package talk_test

import (
	"bufio"
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/internal/inspect/talk"
	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
)

func isLossy(t *testing.T, file []byte) bool {
	t.Helper()
	var reader talk.Talk
	if err := reader.ReadPackets(bufio.NewReader(bytes.NewReader(file))); err != nil {
		t.Fatal(err)
	}
	return reader.Lossy()
}

// inPieces returns a healthy connection with pipelined requests, whose responses take several packets.
func inPieces() *scene {
	s := newScene()
	s.Cut = func() int { return 17 }
	s.client(withByte(askVersions, 11, 0))
	for id := range byte(4) {
		s.client(withByte(askVersions, 11, id+1))
		s.broker(withByte(versions(), 7, id))
	}
	s.broker(withByte(versions(), 7, 4))
	return s
}

func TestNoWindowOfAHealthyCaptureIsLossy(t *testing.T) {
	all := inPieces().Packets
	for begin := range all {
		for end := begin + 1; end <= len(all); end++ {
			if file := written(t, &talktest.Capture{Packets: all[begin:end]}); isLossy(t, file) {
				t.Errorf("packets %d to %d: %q", begin, end, transcript(file))
			}
		}
	}
}

func TestBytesMissingBeforeTheEndAreLossy(t *testing.T) {
	all := inPieces().Packets
	for lost, p := range all {
		if p.Said <= 0 { // without its first request, a connection isn't known to be Kafka's
			continue
		}
		for end := lost + 2; end <= len(all); end++ {
			packets := slices.Delete(slices.Clone(all[:end]), lost, lost+1)
			if file := written(t, &talktest.Capture{Packets: packets}); !isLossy(t, file) {
				t.Errorf("without packet %d of %d: %q", lost, end, transcript(file))
			}
		}
	}
}

func TestResponseThatStopsLongBeforeTheCaptureIsLossy(t *testing.T) {
	s := newScene()
	s.exchange(askVersions, versions()[:20])
	if isLossy(t, written(t, &s.Capture)) {
		t.Error("lossy, although the capture stops too")
	}
	for range 5 {
		s.goOn(5 * time.Minute)
	}
	if !isLossy(t, written(t, &s.Capture)) {
		t.Error("not lossy, although the connection was given up")
	}
}
