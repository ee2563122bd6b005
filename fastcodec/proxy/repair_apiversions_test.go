package proxy

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestReplyToALaterAPIVersionsNamesAVersionThatTheProxyReads(t *testing.T) {
	wide := func(fastcodec.APIKey) (lowest, highest int16, ok bool) { return 0, 9999, true }
	_, latest, _ := fastcodec.APIVersions.Versions()
	w := newWire(newProxy(t, Options{Edits: rewrite.Edits{Versions: rewrite.Versions{Range: wide}}}), nil)
	w.fromClient(request(fastcodec.APIVersions, latest+1, 5, "me", 0, 1, 1, 0))
	if want := fastcodec.AppendVersionReply(nil, 5, 0, latest); w.err != nil || !bytes.Equal(w.toClient, want) {
		t.Errorf("got % x, %v; want % x", w.toClient, w.err, want)
	}
}

// A Kafka 4.4.0 broker answers each of these versions with error 35, at version 0.
func TestFirstAPIVersionsAtAnyUnknownVersionIsAnswered(t *testing.T) {
	refusal := response(7, 0, 35, 0, 0, 0, 1, 0, 18, 0, 0, 0, 4)
	upTo4 := rewrite.Edits{Versions: rewrite.Versions{Range: func(fastcodec.APIKey) (int16, int16, bool) { return 0, 4, true }}}
	for name, c := range map[string]struct {
		options  Options
		forwards bool // so the broker answers
	}{
		"edits":     {Options{Edits: upTo4}, false},
		"login":     {Options{Edits: upTo4, SASL: true}, false},
		"observing": {Options{Observe: func(Exchange) {}}, true},
		"passive":   {Options{}, true},
	} {
		for _, version := range []int16{1023, 1024, 0x674a, 32767, -1, -32768} {
			t.Run(fmt.Sprint(name, " v", version), func(t *testing.T) {
				e := openEnds(t, newProxy(t, c.options), overTCP)
				sent := request(fastcodec.APIVersions, version, 7, "a", 0, 2, 'a', 2, '1', 0)
				if c.forwards {
					carry(t, e.client, e.broker, sent, sent)
					carry(t, e.broker, e.client, refusal, refusal)
				} else {
					carry(t, e.client, e.client, sent, refusal)
				}
				carry(t, e.client, e.broker, askVersionsV0, askVersionsV0)
			})
		}
	}
}

func TestOtherOddFirstFramesAreNotKafka(t *testing.T) {
	for name, first := range map[string][]byte{
		"another API at v1024":      request(fastcodec.Metadata, 1024, 7, "a"),
		"another API at v-1":        request(fastcodec.SaslHandshake, -1, 7, "a"),
		"a negative key":            request(fastcodec.APIVersions+math.MinInt16, 0, 7, "a"),
		"ApiVersions of 7 bytes":    []byte("\x00\x00\x00\x07\x00\x12\x67\x4a\x00\x00\x00"),
		"ApiVersions above 100 MiB": []byte("\x06\x40\x00\x01\x00\x12\x67\x4a"),
	} {
		if _, err := checkFirst(first); !errors.Is(err, ErrNotKafka) {
			t.Errorf("%s: got %v, want ErrNotKafka", name, err)
		}
	}
}
