package fastcodec

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// TestNothingAllocates covers the functions that run for every frame.
func TestNothingAllocates(t *testing.T) {
	if testenv.Race || debugBuild {
		t.Skip("the race detector drops from pools at random, and kafkawiredebug keeps records of buffers")
	}
	tags := section(tag(3, "three"), tag(9, "nine"))
	request := requestPayload(Produce, 13, 5, []byte("client"), append(tags, "\x03tx\xff\xffbody"...))
	response := append([]byte("\x00\x00\x00\x05"), tags...)
	frames, _ := AppendFrame(nil, request)
	header := RequestHeaderData{Key: Metadata, Version: 12, ClientID: []byte("client"), UnknownTags: []Tag{tag(9, "nine"), tag(3, "three")}}
	reply := ResponseHeaderData{Key: Metadata, Version: 12}
	body := Raw("body")
	var borrowed RequestHeaderData
	var e Encoder
	dst := make([]byte, 0, 1000)
	var ok bool
	for name, f := range map[string]func(){
		"ParseRequest and all fields": func() {
			h, body, err := ParseRequest(request)
			if err != nil {
				panic(err)
			}
			sinkInt = int(h.Key()) + int(h.Version()) + int(h.CorrelationID()) + len(h.ClientID()) + len(body) + h.UnknownTags().Len()
			for number, data := range h.UnknownTags().All() {
				sinkInt += int(number) + len(data)
			}
		},
		"ParseResponse": func() {
			h, _, err := ParseResponse(response, Produce, 13)
			if err != nil {
				panic(err)
			}
			sinkInt = int(h.CorrelationID()) + h.UnknownTags().Len()
		},
		"BorrowTo": func() {
			h, _, _ := ParseRequest(request)
			h.BorrowTo(&borrowed)
		},
		"peeks": func() {
			_, _, _, _, ok = PeekRequest(request)
			_, ok = PeekCorrelationID(response)
			_, ok = PeekProduceAcks(request)
		},
		"Split":          func() { _, _, sinkInt, _ = Split(frames) },
		"AppendRequest":  func() { dst, _ = AppendRequest(dst[:0], &header, &body) },
		"AppendResponse": func() { dst, _ = AppendResponse(dst[:0], &reply, &body) },
		"Reply": func() {
			h, _, _ := ParseRequest(request)
			dst, _ = AppendResponse(dst[:0], h.Reply(), &body)
		},
		"Encoder": func() {
			if e.Request(&header, &body) != nil || e.Response(&reply, &body) != nil {
				panic("encoder")
			}
			e.Release()
		},
		"ResponseBodyVersion": func() {
			limit := len(request)
			sinkInt = int(ResponseBodyVersion(APIVersions, 3, response, func(b []byte, v int16) bool { return len(b) > limit }))
		},
		"Shard and Fingerprint": func() { sinkInt = Shard(request, 7) + int(Fingerprint(request)) },
	} {
		if n := testenv.Allocations(100, f); n != 0 {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
	if !ok {
		t.Error("no acks")
	}
}

// TestErrorsAllocateOneValue: a refused header allocates its error, and nothing else.
func TestErrorsAllocateOneValue(t *testing.T) {
	bad := requestPayload(Metadata, 12, 5, []byte("client"), []byte("\x01\x05\x7f"))
	if n := testenv.Allocations(100, func() {
		if _, _, err := ParseRequest(bad); err == nil {
			panic("accepted")
		}
	}); n != 100 && !debugBuild {
		t.Errorf("%v allocations for 100 errors", n)
	}
}

// TestFastPathsInline: a call would cost more than these functions do.
func TestFastPathsInline(t *testing.T) {
	if testenv.Race || debugBuild {
		t.Skip("asks the compiler; once is enough")
	}
	testenv.NeedGo(t)
	testenv.NeedKnownGo(t, "what the compiler inlines")
	out, err := exec.Command("go", "build", "-gcflags=-m", ".").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, name := range []string{
		"AppendUvarint", "ConsumeUvarint", "SizeUvarint", "ConsumeVarint", "ConsumeVarlong", "ConsumeError", "AppendInt16Length", "AppendCompactLength",
		"AppendUUID", "ConsumeUUID", "Tags.All", "Tags.AppendTo", "NewTags", "AppendTags", "PeekRequest", "PeekCorrelationID",
		"(*RequestHeader).Key", "(*RequestHeader).Version", "(*RequestHeader).CorrelationID", "(*RequestHeader).ClientID", "(*RequestHeader).Reply",
		"(*ResponseHeader).CorrelationID",
	} {
		if !strings.Contains(string(out), ": can inline "+name+"\n") {
			t.Errorf("%s doesn't inline", name)
		}
	}
}
