package all_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describetopicpartitions"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

func TestNewPartitionsAreEmptyWhereBrokersNeverSendNull(t *testing.T) {
	f, s, d := fetch.NewResponseData(), sharefetch.NewResponseData(), describetopicpartitions.NewResponseData()
	f.AddPartition([]byte("orders"), fastcodec.UUID{}, 0)
	s.AddPartition(fastcodec.UUID{Lo: 1}, 0)
	d.AddPartition([]byte("orders"), fastcodec.UUID{}, 0)
	for got, want := range map[string]string{
		layout.ShowData(&f, 11): "Records: <0 bytes>",
		layout.ShowData(&s, 0):  "Records: <0 bytes>",
		layout.ShowData(&d, 0):  "EligibleLeaderReplicas: [], LastKnownElr: []",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestBodyOfTheOtherDirectionIsErrWrongBody(t *testing.T) {
	req, resp := fetch.NewRequestData(), fetch.NewResponseData()
	out, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.Fetch, Version: 12}, &req)
	if !errors.Is(err, fastcodec.ErrWrongBody) || len(out) > 0 || !strings.Contains(err.Error(), "want a response, not FetchRequest") {
		t.Errorf("a request as a response: %x, %v", out, err)
	}
	out, err = fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Fetch, Version: 12}, &resp)
	if !errors.Is(err, fastcodec.ErrWrongBody) || len(out) > 0 {
		t.Errorf("a response as a request: %x, %v", out, err)
	}
}
