package proxy

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestShareFetchWaitsOnlyAfterARefusalWithoutRecords(t *testing.T) {
	const ms = time.Millisecond
	answers := func(resp *sharefetch.ResponseData) *Handler {
		return handle(fastcodec.ShareFetch, func(r *Request) { r.Answer(resp) })
	}
	refuses := handle(fastcodec.ShareFetch, func(r *Request) { r.Refuse(fastcodec.CodeGroupAuthorizationFailed, "") })
	onlyFetch := handle(fastcodec.Fetch, func(*Request) {})
	records, nothing := sharedRecords(t, 0, ownID), new(sharefetch.ResponseData)
	for name, x := range map[string]struct {
		options           Options
		broker            *sharefetch.ResponseData
		maxWaitMs         int32
		brokerTakes, want time.Duration
	}{
		"whole request":          {Options{Handler: refuses}, nil, 300, 0, 300 * ms},
		"long wait":              {Options{Handler: refuses}, nil, 20_000, 0, 500 * ms},
		"negative wait":          {Options{Handler: refuses}, nil, -1, 0, 0},
		"function for Fetch":     {Options{Handler: onlyFetch}, nothing, 300, 0, 300 * ms},
		"without brokers":        {Options{Handler: refuses, alone: true}, nil, 300, 0, 300 * ms},
		"all records":            {Options{Edits: rewrite.Edits{Records: rewrite.Records{Response: refusingRecords(87)}}}, records, 300, 0, 300 * ms},
		"broker has waited less": {Options{Handler: denying()}, nothing, 300, 100 * ms, 200 * ms},
		"broker has waited":      {Options{Handler: denying()}, nothing, 300, 300 * ms, 0},
		"records of another":     {Options{Handler: denying()}, records, 300, 0, 0},
		"answer with records":    {Options{Handler: Chain(denying(), answers(records))}, nil, 300, 0, 0},
		"answer without errors":  {Options{Handler: answers(nothing)}, nil, 300, 0, 0},
		"nothing is refused":     {Options{Handler: permitsAll}, nothing, 300, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := loggedTrial(t, x.options)
			woken := make(chan struct{}, 1)
			c.s.wake = func() { woken <- struct{}{} }
			c.broker = func(parcel) []byte {
				time.Sleep(x.brokerTakes)
				return encoded(t, x.broker, 1)
			}
			req := shareFetchOf(0, ownID, othersID)
			req.MaxWaitMs = x.maxWaitMs
			c.ask(fastcodec.ShareFetch, 1, req)

			begun := time.Now()
			c.toClient = nil
			c.fromClient(parcel{t, fastcodec.ShareFetch, 1, false, encoded(t, req, 1)}.frame(2))
			if c.waits {
				<-woken
				c.waits = false
				c.pump()
			}
			if got := time.Since(begun); got != x.want || len(c.toBroker)+len(c.toClient) == 0 {
				t.Errorf("%s: the next request waits %v, want %v; error: %v", name, got, x.want, c.err)
			}
		})
	}
}
