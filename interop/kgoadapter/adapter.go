// Package kgoadapter sends kafkawire's requests through franz-go's client.
// Copy this file, and call Do(ctx, cl.Broker(id), &req, &resp). It allocates for each request.
//
// kgo treats these requests as unknown types:
//
//   - It doesn't route or split them, so choose the leader, coordinator or controller yourself.
//   - It doesn't see error codes or throttle times, so it neither retries nor pauses for them.
//   - It waits only for kgo.RequestTimeoutOverhead. Raise that for long fetches and JoinGroup.
//   - Produce needs acks 1 or -1, and a client without kgo.NoAck.
//   - ApiVersions and the SASL requests remain kgo's job.
//   - It doesn't choose a protocol of transactions for them. Use kgo.MaxVersions, with the
//     versions in docs/client.md.
package kgoadapter

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/client"
)

// Do sends req to a *kgo.Broker or *kgo.Client, and parses the response into resp.
func Do(ctx context.Context, to kmsg.Requestor, req fastcodec.Appender, resp fastcodec.Message) error {
	if p, ok := req.(*produce.RequestData); ok && p.Acks == 0 {
		return errors.New("acks 0: kgo would wait for a response")
	}
	lowest, highest, ok := client.Fit(req)
	if !ok {
		return fmt.Errorf("%v request: %w", req.APIKey(), fastcodec.ErrNotInVersion)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c := &call{req: req, lowest: lowest, highest: highest, cancel: cancel}
	if _, err := to.Request(ctx, c); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return resp.Parse(c.reply, c.version) // not in ReadFrom, which kgo calls even after a timeout
}

// call is both a kmsg.Request and its kmsg.Response.
type call struct {
	req                      fastcodec.Appender
	lowest, highest, version int16
	body, reply              []byte
	cancel                   context.CancelCauseFunc
}

// SetVersion encodes the request. After cancel, kgo sends nothing.
func (c *call) SetVersion(v int16) {
	var err error
	c.version = v
	if v < c.lowest {
		c.cancel(fmt.Errorf("%v request needs v%d, not v%d: %w", c.req.APIKey(), c.lowest, v, fastcodec.ErrNotInVersion))
	} else if c.body, err = c.req.AppendTo(nil, v); err != nil {
		c.cancel(err)
	}
}

func (c *call) IsFlexible() bool {
	from, ok := c.req.APIKey().FlexibleFrom()
	return ok && c.version >= from
}

func (c *call) Key() int16                  { return int16(c.req.APIKey()) }
func (c *call) MaxVersion() int16           { return c.highest }
func (c *call) GetVersion() int16           { return c.version }
func (c *call) AppendTo(dst []byte) []byte  { return append(dst, c.body...) }
func (c *call) ReadFrom(body []byte) error  { c.reply = body; return nil }
func (c *call) ResponseKind() kmsg.Response { return c }
func (c *call) RequestKind() kmsg.Request   { return c }
