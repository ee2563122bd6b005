package talk_test

import (
	"bufio"
	"bytes"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/internal/inspect/talk"
	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
)

func outlineOf(t *testing.T, packets ...talktest.Packet) *talk.Outline {
	t.Helper()
	o := talk.ReadOutline(bufio.NewReader(bytes.NewReader(written(t, &talktest.Capture{Packets: packets}))), true)
	return &o
}

func TestFilesContinueEachOtherByTheirSequenceNumbers(t *testing.T) {
	s := newScene()
	var requests []talktest.Packet
	for range 3 {
		s.wait(time.Minute)
		s.client(askAll)
		requests = append(requests, s.Packets[len(s.Packets)-2])
	}
	first, second, third := requests[0], requests[1], requests[2]
	keepAlive, again := second, first
	keepAlive.At, keepAlive.Seq, keepAlive.Payload = first.At, second.Seq-1, nil
	again.At = second.At.Add(time.Second)
	resent := outlineOf(t, again)
	for _, test := range []struct {
		name           string
		earlier, later *talk.Outline
		want           bool
	}{
		{"the next request", outlineOf(t, first), outlineOf(t, second), true},
		{"a request is missing", outlineOf(t, first), outlineOf(t, third), false},
		{"after a keep-alive", outlineOf(t, keepAlive), outlineOf(t, second), true},
		{"a segment is sent again", outlineOf(t, first, second), resent, true},
		{"after that segment", resent, outlineOf(t, third), true},
	} {
		if got := test.later.Fit(test.earlier) > 0; got != test.want {
			t.Errorf("%s: %v, want %v", test.name, got, test.want)
		} else if got {
			test.later.Join(test.earlier)
		}
	}
}
