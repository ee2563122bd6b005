// Which frames of a capture give topic ids their names.

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletetopics"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

var payrollID = fastcodec.UUID{Hi: 1, Lo: 2}

// exchangeOf returns the frames of a request and its response.
func exchangeOf(t *testing.T, version int16, request, response fastcodec.Appender) []layout.Frame {
	key := request.APIKey()
	asked, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: key, Version: version}, request)
	if err != nil {
		t.Fatal(err)
	}
	answered, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: key, Version: version}, response)
	if err != nil {
		t.Fatal(err)
	}
	return []layout.Frame{{Data: asked, Key: key, Version: version}, {Data: answered, Response: true, Key: key, Version: version}}
}

// describingPayroll returns a Metadata exchange that has a name beside payrollID.
func describingPayroll(t *testing.T, version int16, name string, code fastcodec.ErrorCode) []layout.Frame {
	request := metadata.RequestData{Topics: []metadata.RequestTopicData{{Topic: []byte(name), TopicID: payrollID}}}
	response := metadata.NewResponseData()
	response.AddPartition([]byte(name), payrollID, 0) // whose own code is 0
	response.Topics[0].ErrorCode = code
	return exchangeOf(t, version, &request, &response)
}

func deletingPayroll(t *testing.T, name string) []layout.Frame {
	request := deletetopics.RequestData{Topics: []deletetopics.RequestTopicData{{Topic: []byte(name), TopicID: payrollID}}}
	response := deletetopics.ResponseData{Topics: []deletetopics.ResponseTopicData{{Topic: []byte(name), TopicID: payrollID}}}
	return exchangeOf(t, 6, &request, &response)
}

func producingToPayroll(t *testing.T) []layout.Frame {
	var b records.Builder
	b.Begin(records.NewBatchHeader())
	b.Append(0, nil, []byte("value"))
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	request, response := produce.NewRequestData(), produce.NewResponseData()
	request.AddPartition(nil, payrollID, 0).Records = batch
	response.AddPartition(nil, payrollID, 0)
	return exchangeOf(t, 13, &request, &response)
}

func TestOnlyAcceptedMetadataNamesATopicID(t *testing.T) {
	named := describingPayroll(t, 10, "payroll", fastcodec.CodeNone)
	refused := describingPayroll(t, 11, "invented", fastcodec.CodeInvalidRequest)
	for name, c := range map[string]struct {
		before [][]layout.Frame
		want   string
	}{
		"Metadata":               {[][]layout.Frame{named}, "payroll"},
		"a later refusal":        {[][]layout.Frame{named, refused}, "payroll"},
		"an earlier refusal":     {[][]layout.Frame{refused, named}, "payroll"},
		"only a refusal":         {[][]layout.Frame{refused}, payrollID.Base64()},
		"DeleteTopics":           {[][]layout.Frame{named, deletingPayroll(t, "invented")}, "payroll"},
		"DeleteTopics by itself": {[][]layout.Frame{deletingPayroll(t, "payroll")}, payrollID.Base64()},
	} {
		var capture strings.Builder
		var walked fastcodec.TopicNames
		for n, exchange := range append(c.before, producingToPayroll(t)) {
			for i, f := range exchange {
				fmt.Fprintf(&capture, `{"conn":0,"seq":%d,"dir":%q,"t":%[1]d,"key":%[3]d,"version":%d,"frame":"%x"}`+"\n",
					2*n+i, []string{"c2s", "s2c"}[i], int(f.Key), f.Version, f.Data)
				f.Topics = &walked
				if _, err := f.Walk(nil); err != nil {
					t.Fatal(err)
				}
			}
		}
		if got := walked.Name(nil, payrollID); got != c.want {
			t.Errorf("%s: Frame.Walk learns %q, want %q", name, got, c.want)
		}
		for _, command := range []string{"records", "talk"} {
			_, stdout, stderr := kafkawire(capture.String(), command, "-")
			_, after, _ := strings.Cut(stdout, "Produce")
			if line, _, _ := strings.Cut(after, "\n"); !strings.Contains(line, c.want) {
				t.Errorf("%s: %s prints %q and %q, want the topic %s", name, command, stdout, stderr, c.want)
			}
		}
	}
}
