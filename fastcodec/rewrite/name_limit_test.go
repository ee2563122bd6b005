package rewrite

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumergroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/describegroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/findcoordinator"
	"github.com/kafkawire/kafkawire/fastcodec/api/joingroup"
	metadataapi "github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// namesAtLimit is the number of names that add exactly 100 MiB if each adds 1 KiB.
const namesAtLimit = 100 * 1024

func requestAt(t *testing.T, version int16, body fastcodec.Appender) []byte {
	t.Helper()
	frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: body.APIKey(), Version: version}, body)
	if err != nil {
		t.Fatal(err)
	}
	return frame
}

func TestNewNamesAddAtMost100MiBToARequest(t *testing.T) {
	testenv.Load(t)
	testenv.NeedMemory(t)
	names := func(name string, n int) [][]byte { return slices.Repeat([][]byte{[]byte(name)}, n) }
	dst := make([]byte, 0, 110<<20)
	for name, test := range map[string]struct {
		version int16
		prefix  int // a compact length takes the last byte of the KiB
		request func(names int) fastcodec.Appender
	}{
		"strings": {0, 1024, func(n int) fastcodec.Appender {
			return &describegroups.RequestData{Groups: names("g", n)}
		}},
		"structs": {4, 1024, func(n int) fastcodec.Appender {
			return &metadataapi.RequestData{Topics: slices.Repeat([]metadataapi.RequestTopicData{{Topic: []byte("t")}}, n)}
		}},
		"share keys": {6, 1023, func(n int) fastcodec.Appender {
			return &findcoordinator.RequestData{KeyType: 2, CoordinatorKeys: names("g:AAAAAAAAAAAAAAAAAAAAAQ:0", n)}
		}},
		"embedded messages": {5, 1024, func(n int) fastcodec.Appender {
			const subscription = "\x00\x00" + "\x00\x00\x00\x01" + "\x00\x01t" + "\xff\xff\xff\xff" // version, count, topic, user data
			protocols := slices.Repeat([]joingroup.RequestProtocolData{{Metadata: []byte(subscription)}}, n-1)
			return &joingroup.RequestData{GroupID: []byte("g"), ProtocolType: []byte("consumer"), Protocols: protocols}
		}},
		"a pattern": {1, 1023, func(n int) fastcodec.Appender {
			req := &consumergroupheartbeat.RequestData{GroupID: []byte("g"), SubscribedTopicNames: names("t", namesAtLimit-1)}
			if n > namesAtLimit {
				req.SubscribedTopicRegex = []byte("t.*")
			}
			return req
		}},
	} {
		prefix := Prefix(strings.Repeat("p", test.prefix))
		r := compiled(t, Edits{Topics: prefix, Groups: prefix}, false)
		frame := requestAt(t, test.version, test.request(namesAtLimit))
		out, _, err := r.Request(dst, frame, nil)
		if err != nil || len(out) != len(frame)+100<<20 {
			t.Errorf("%s, at the limit: %d bytes become %d, %v", name, len(frame), len(out), err)
		}
		out, _, err = r.Request(dst, requestAt(t, test.version, test.request(namesAtLimit+1)), nil)
		if !errors.Is(err, fastcodec.ErrFrameSize) || !strings.Contains(err.Error(), "100 MiB") || len(out) > 0 {
			t.Errorf("%s, past the limit: %d bytes, %v", name, len(out), err)
		}
	}
}

func TestNewNamesMayAddMoreToAResponse(t *testing.T) {
	testenv.Load(t)
	testenv.NeedMemory(t)
	resp := metadataapi.NewResponseData()
	resp.Topics = slices.Repeat([]metadataapi.ResponseTopicData{{Topic: []byte("t")}}, namesAtLimit+1)
	frame, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.Metadata, Version: 8}, &resp)
	if err != nil {
		t.Fatal(err)
	}
	r := compiled(t, Edits{Topics: Names{Response: Prefix(strings.Repeat("p", 1024)).Request}}, false)
	out, _, err := r.Response(make([]byte, 0, 110<<20), frame, &Context{Key: fastcodec.Metadata, Version: 8})
	if err != nil || len(out) != len(frame)+100<<20+1024 {
		t.Errorf("%d bytes become %d, %v", len(frame), len(out), err)
	}
}

func TestEditedRecordsDoNotCountAsNewNames(t *testing.T) {
	testenv.Load(t)
	testenv.NeedMemory(t)
	const topics = 35 // with three records each, the last name follows 102 MiB of new values
	req := produce.NewRequestData()
	req.AddPartition([]byte("t"), fastcodec.UUID{}, 0).Records = batchOf(t, records.Magic2, records.None, false)
	req.Topics = slices.Repeat(req.Topics, topics)
	value := make([]byte, 1<<20)
	enlarge := func(Topic) func(records.Record, *records.Edit) {
		return func(_ records.Record, e *records.Edit) { e.ReplaceValue(value) }
	}
	r := compiled(t, Edits{Topics: Prefix("p"), Records: Records{Request: enlarge}}, false)
	out, _, err := r.Request(make([]byte, 0, 110<<20), requestAt(t, 9, &req), nil)
	if err != nil || len(out) < 3*topics<<20 {
		t.Errorf("%d bytes, %v", len(out), err)
	}
}
