//go:build unix

// Package client beside franz-go's Broker.Request. The broker is a child process, so that the
// CPU time of this one is the client's alone, system calls included.

package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

func BenchmarkDo(b *testing.B) {
	if os.Getenv(clientBrokerVariable) != "" {
		serveClientBroker(b)
	}
	ctx, address := context.Background(), startClientBroker(b)
	ours, err := client.Dial(ctx, address, client.Options{})
	if err != nil {
		b.Fatal(err)
	}
	defer ours.Close()
	franz, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DisableClientMetrics())
	if err != nil {
		b.Fatal(err)
	}
	defer franz.Close()
	theirs := franz.SeedBrokers()[0]
	quorum := describequorum.NewRequestData()
	quorum.AddPartition([]byte("__cluster_metadata"), 0)
	for _, input := range []struct {
		req  fastcodec.Appender
		resp fastcodec.Message
		same kmsg.Request
	}{
		{&quorum, new(describequorum.Response), &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{
			{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)},
		}}},
		{new(metadata.RequestData), new(metadata.Response), kmsg.NewPtrMetadataRequest()},
	} {
		do := func() error { return ours.Do(ctx, input.req, input.resp) }
		want, err := theirs.Request(ctx, input.same)
		if err == nil {
			err = do()
		}
		if err != nil || !bytes.Equal(want.AppendTo(nil), input.resp.Body()) {
			b.Fatalf("%v: the responses differ: %v", input.req.APIKey(), err)
		}
		name := fmt.Sprintf("input=%v/codec=", input.req.APIKey())
		b.Run(name+"kafkawire", func(b *testing.B) { clientLoop(b, do) })
		b.Run(name+"franz-go", func(b *testing.B) {
			clientLoop(b, func() error { _, err := theirs.Request(ctx, input.same); return err })
		})
	}
}

func clientLoop(b *testing.B, request func() error) {
	cpu := func() int64 {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return u.Utime.Nano() + u.Stime.Nano()
	}
	b.ReportAllocs()
	before := cpu()
	for b.Loop() {
		if err := request(); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(cpu()-before)/float64(b.N), "cpu-ns/op")
}

const clientBrokerVariable = "KAFKAWIRE_BENCH_BROKER"

// startClientBroker runs this program again as a broker, and returns its address.
func startClientBroker(b *testing.B) (address string) {
	cmd := exec.Command(os.Args[0], "-test.run=^$", "-test.bench=^BenchmarkDo$")
	cmd.Env, cmd.Stderr = append(os.Environ(), clientBrokerVariable+"=1"), os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		b.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { in.Close(); cmd.Wait() })
	if _, err := fmt.Fscanln(out, &address); err != nil {
		b.Fatal(err)
	}
	return address
}

// serveClientBroker answers with sample responses until standard input ends.
func serveClientBroker(b *testing.B) {
	bodies := map[fastcodec.APIKey]fastcodec.Appender{}
	broker := brokertest.Broker{Highest: map[fastcodec.APIKey]int16{}, Answer: func(r brokertest.Request) fastcodec.Appender { return bodies[r.Key()] }}
	for _, f := range []sample.Frame{sample.Quorum("", 1, 3, 0, 3), sample.Metadata10x12()} {
		bodies[f.Key], broker.Highest[f.Key] = new(fastcodec.Raw(f.Body)), f.Version
	}
	fmt.Println(brokertest.Listen(b, broker.Serve))
	io.Copy(io.Discard, os.Stdin)
	os.Exit(0)
}
