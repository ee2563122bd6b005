package generated_test

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/internal/generated"
)

func TestOnlyTheStructsOfAnAPIAreRecognized(t *testing.T) {
	for _, c := range []struct {
		key               fastcodec.APIKey
		body              fastcodec.Appender
		request, response bool
	}{
		{fastcodec.Heartbeat, new(heartbeat.RequestData), true, false},
		{fastcodec.Heartbeat, new(heartbeat.ResponseData), false, true},
		{fastcodec.Heartbeat, new(struct{ heartbeat.ResponseData }), false, false},
		{fastcodec.Fetch, new(heartbeat.ResponseData), false, false},
	} {
		request := generated.Requests.Has(uint8(c.key), c.body)
		response := generated.Responses.Has(uint8(c.key), c.body)
		if request != c.request || response != c.response {
			t.Errorf("%T for %v: request %v, response %v", c.body, c.key, request, response)
		}
	}
}
