package tap

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestBrokenFramesAreShownOnlyOnRequest(t *testing.T) {
	ask := func(id int32) part { return part{b: request(fastcodec.Metadata, 0, id, "me", askAll...)} }
	answer := func(id int32) part { return part{broker: true, b: response(id, noMetadata...)} }
	first := func(p part, n int) part { return part{broker: p.broker, b: p.b[:n]} }
	badAsk := part{b: request(fastcodec.Metadata, 0, 1, "me", 0, 0, 0, 1, 0xff, 0xff)}
	badAnswer := part{broker: true, b: response(1, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0)}
	const (
		nullName    = "request (Metadata request v0: Topics[0].Name: null is not allowed (offset 4); 22 of 22 bytes at 0) #1"
		nullBrokers = "response (Metadata response v0: Brokers: null is not allowed (offset 0); 16 of 16 bytes at 0) #1"
	)
	for _, test := range []struct {
		name   string
		joined bool
		parts  []part
		want   string
	}{
		{"malformed request", false, []part{badAsk, answer(1), ask(2)}, nullName + " response #1 request #2 lost #2"},
		{"malformed response", false, []part{ask(1), badAnswer, ask(2), answer(2)}, "request #1 " + nullBrokers + " request #2 response #2"},
		{"malformed response before its request", false, []part{badAnswer, ask(1)}, "request #1 " + nullBrokers},
		{"malformed frames that fill their segments", true, []part{badAsk, badAnswer}, nullName + " " + nullBrokers},
		{"wrong correlation id", false, []part{ask(1), answer(1 << 24), ask(2), answer(2)},
			"request #1 response (wrong correlation id 16777216, want 1; 16 of 16 bytes at 0) #1 request #2 response #2"},
		{"a missing request is no wrong id", false, []part{ask(1), {lost: 20}, ask(3), answer(1), answer(2), answer(3)},
			"request #1 request #3 response #1 response APIKey(-1) v0 #2 response #3"},
		{"response cut by the end", false, []part{ask(1), answer(1), ask(2), first(answer(2), 10)},
			"request #1 response #1 request #2 response (unexpected EOF; 10 of 16 bytes at 16) #2"},
		{"requests cut by gaps", false, []part{first(ask(1), 17), {lost: 3}, answer(1), first(ask(2), 12), {lost: 8}, answer(2)},
			"request (unexpected EOF; 17 of 20 bytes at 0) #1 response #1 request (unexpected EOF; 12 of 20 bytes at 20) #2 response #2"},
		{"first request cut by a gap", true, []part{first(ask(1), 17), {lost: 3}}, "request (unexpected EOF; 17 of 20 bytes at 0) #1 lost #1"},
		{"lone request without a client id", true, []part{{b: request(fastcodec.Metadata, 0, 1, "", askAll...)}, answer(1)}, "request #1 response #1"},
		{"text is no frame", false, []part{{b: []byte("220 mail.example ESMTP\r\n")}, {broker: true, b: []byte("500 unrecognized command\r\n")}}, ""},
	} {
		for _, segment := range []int{0, 1, 7} {
			broken, plain := Tap{Broken: true}, Tap{}
			if !test.joined {
				broken.Begin()
				plain.Begin()
			} else if segment > 0 {
				continue
			}
			parts := arrange(test.parts, "in order", segment)
			if got := strings.ReplaceAll(fmt.Sprint(tap(&broken, parts)), " Metadata v0", ""); got != "["+test.want+"]" {
				t.Errorf("%s, segments of %d:\n%s, want\n[%s]", test.name, segment, got, test.want)
			}
			if got := fmt.Sprint(tap(&plain, parts)); strings.Contains(got, "bytes at") {
				t.Errorf("%s, segments of %d, without Broken: %s", test.name, segment, got)
			}
		}
	}
}
