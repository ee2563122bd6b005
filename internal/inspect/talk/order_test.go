package talk_test

import (
	"bufio"
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/inspect/talk"
	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
)

func TestTimeThatGoesBackIsNoted(t *testing.T) {
	goesBack := func(files ...[]talktest.Packet) bool {
		var joined []byte
		for _, packets := range files {
			joined = append(joined, written(t, &talktest.Capture{Packets: packets})...)
		}
		return strings.Contains(strings.Join(transcript(joined), "\n"), "the time goes back")
	}
	for _, step := range []time.Duration{20 * time.Millisecond, time.Minute} {
		for _, closes := range []bool{false, true} {
			s := newScene()
			s.Packets = nil
			for range 6 {
				s.wait(step)
				s.exchange(askAll, noTopics)
			}
			if closes {
				s.clientCloses()
			}
			a, b, c := s.Packets[:8], s.Packets[8:16], s.Packets[16:]
			if goesBack(a, nil, b, c) {
				t.Errorf("steps of %v: a note for files in order", step)
			}
			if !goesBack(b, c, a) || !goesBack(a, c, b) || !goesBack(slices.Concat(b, c, a)) {
				t.Errorf("steps of %v, closed %v: no note for files out of order", step, closes)
			}
		}
	}

	// Packets from several queues or interfaces are a little out of order, also where a file ends.
	s := newScene()
	other := s.Dial(s.at.Add(-500*time.Millisecond), "10.0.0.3:1", "10.0.0.2:9092")
	for range 4 {
		s.wait(time.Second)
		s.exchange(askAll, noTopics)
		other.Say(s.at.Add(-500*time.Millisecond), false, produceOneWay)
	}
	for i := 9; i < len(s.Packets); i++ {
		if goesBack(s.Packets[:i], s.Packets[i:]) {
			t.Errorf("a note for small reorderings, with a new file at packet %d", i)
		}
	}
}

func TestSegmentsWaitForAnEarlierOneForTwoSeconds(t *testing.T) {
	s := newScene()
	for range 3 {
		s.client(produceOneWay)
	}
	// Without the broker's acknowledgements, only the time tells that the second one is lost.
	s.Packets = slices.DeleteFunc(s.Packets, func(p talktest.Packet) bool { return p.Said == 1 || p.Broker && !p.SYN })
	s.goOn(3 * time.Second)
	s.dial("10.0.0.2:9092")
	s.exchange(askVersions, versions())
	expect(t, "gap", transcript(written(t, &s.Capture)), "Produce|Produce|ApiVersions|lacks 26 bytes")
}

func TestSilentConnectionsEndBeforeTheCaptureDoes(t *testing.T) {
	s := newScene()
	s.client(askAll)
	for range 5 {
		s.goOn(5 * time.Minute)
	}
	s.dial("10.0.0.2:9092")
	s.exchange(askVersions, versions())
	expect(t, "silence", transcript(written(t, &s.Capture)), "!Metadata|!no response to Metadata|ApiVersions")
}

func TestResponseWithoutRequestHasNoAPI(t *testing.T) {
	s := newScene()
	s.exchange(askAll, noTopics)
	s.broker(withByte(noTopics, 7, 9))
	expect(t, "response", transcript(written(t, &s.Capture)), "Metadata|!"+fastcodec.NoAPI.String()+" v0 at 3ms 0>16")
}

func TestBytesMissingAtTheEndOfAConnectionAreCounted(t *testing.T) {
	s := newScene()
	s.exchange(askAll, noTopics)
	s.client(askAll)
	s.Packets = slices.DeleteFunc(s.Packets, func(p talktest.Packet) bool { return p.Said == 2 })
	expect(t, "request", transcript(written(t, &s.Capture)), "Metadata|lacks 20 bytes in 1 place")
}

func TestOnlyPacketsThatWereOvertakenCameLate(t *testing.T) {
	for _, test := range []struct {
		order []int // of the five segments that the client sends
		late  int
	}{
		{[]int{0, 2, 3, 4}, 0},
		{[]int{0, 2, 2, 3, 3, 4, 4}, 0},
		{[]int{0, 2, 3, 4, 1}, 1},
		{[]int{0, 4, 3, 1, 2}, 3},
		{[]int{0, 2, 4, 3}, 1},
	} {
		s := newScene()
		for range 5 {
			s.client(produceOneWay)
		}
		sent := slices.DeleteFunc(slices.Clone(s.Packets), func(p talktest.Packet) bool { return p.Said < 0 })
		s.Packets = slices.DeleteFunc(s.Packets, func(p talktest.Packet) bool { return !p.SYN })
		for _, i := range test.order {
			s.Packets = append(s.Packets, sent[i])
		}
		var reader talk.Talk
		if err := reader.ReadPackets(bufio.NewReader(bytes.NewReader(written(t, &s.Capture)))); err != nil {
			t.Fatal(err)
		}
		if got := reader.Stats.Reordered; got != test.late {
			t.Errorf("order %v: %d packets came late, want %d", test.order, got, test.late)
		}
	}
}
