package tutorial

import (
	"context"
	"fmt"
	"regexp"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

var kcatCommand = regexp.MustCompile(`^(?:echo (\S+) \| )?kcat -b (\S+) -([LPC])(?: -t (\S+))?(?: -e -q)?$`)

// imitateKcat stands in for kcat, so that the test needs only Go. The part tutorial of
// "make interop" runs the same commands with kcat itself.
func imitateKcat(ctx context.Context, command string) (string, error) {
	m := kcatCommand.FindStringSubmatch(command)
	if m == nil {
		return "", fmt.Errorf("the command doesn't match %v", kcatCommand)
	}
	value, bootstrap, mode, topic := []byte(m[1]), m[2], m[3], []byte(m[4])

	req := metadata.NewRequestData()
	req.Topics = nil
	if mode != "L" {
		req.Topics = []metadata.RequestTopicData{{Topic: topic}}
	}
	var cluster metadata.Response
	if err := ask(ctx, bootstrap, &req, &cluster); err != nil {
		return "", err
	}
	b := cluster.Brokers().At(0)
	broker := fmt.Sprintf("%s:%d", b.Host(), b.Port())
	if mode == "L" {
		out := fmt.Sprintf("  broker %d at %s (controller)\n %d topics:\n", b.NodeID(), broker, cluster.Topics().Len())
		for t := range cluster.Topics().All() {
			out += fmt.Sprintf("  topic %q with %d partitions:\n", t.Topic(), t.Partitions().Len())
		}
		return out, nil
	}
	if cluster.Topics().At(0).ErrorCode() == fastcodec.CodeTopicAuthorizationFailed {
		return fmt.Sprintf("%% ERROR: Topic %s error: Broker: Topic authorization failed\n", topic), nil
	}
	if mode == "P" {
		return "", produceValue(ctx, broker, topic, value)
	}
	return consumeValues(ctx, broker, topic)
}

func ask(ctx context.Context, address string, req fastcodec.Appender, resp fastcodec.Message) error {
	c, err := client.Dial(ctx, address, client.Options{})
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Do(ctx, req, resp)
}

func produceValue(ctx context.Context, broker string, topic, value []byte) error {
	var b records.Builder
	defer b.Release()
	b.Begin(records.NewBatchHeader())
	b.Append(time.Now().UnixMilli(), nil, value)
	batch, err := b.Finish()
	if err != nil {
		return err
	}
	req := produce.NewRequestData()
	req.AddPartition(topic, fastcodec.UUID{}, 0).Records = batch
	var resp produce.Response
	if err := ask(ctx, broker, &req, &resp); err != nil {
		return err
	}
	return resp.Topics().At(0).Partitions().At(0).ErrorCode().Err()
}

func consumeValues(ctx context.Context, broker string, topic []byte) (lines string, err error) {
	req := fetch.NewRequestData()
	req.AddPartition(topic, fastcodec.UUID{}, 0).PartitionMaxBytes = 1 << 20
	var resp fetch.Response
	if err := ask(ctx, broker, &req, &resp); err != nil {
		return "", err
	}
	p := resp.Topics().At(0).Partitions().At(0)
	if err := p.ErrorCode().Err(); err != nil {
		return "", err
	}
	var r records.Reader
	defer r.Release()
	for r.Open(p.Records()); r.Next(); {
		lines += string(r.Record().Value()) + "\n"
	}
	return lines, r.Err()
}
