package main

import (
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gopacket/gopacket/layers"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/tap"
	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
)

func TestInterruptPrintsTheOldCompressedRecordsOfALivePcapng(t *testing.T) {
	var set records.MessageSetBuilder
	set.Begin(1, records.Attributes(records.Gzip))
	for offset := range int64(3) {
		set.Append(offset, 0, nil, []byte("value"))
	}
	field, err := set.Finish()
	if err != nil {
		t.Fatal(err)
	}
	req := produce.NewRequestData()
	req.Topics = []produce.RequestTopicData{{Topic: []byte("orders"), Partitions: []produce.RequestPartitionData{{Records: field}}}}
	frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: 2, ClientID: []byte("shop")}, &req)
	if err != nil {
		t.Fatal(err)
	}
	var c talktest.Capture
	at := time.Unix(1e9, 0)
	c.Dial(at, "10.0.0.1:40000", "10.0.0.2:9092").Say(at, false, frame)

	synctest.Test(t, func(t *testing.T) {
		in, feed := io.Pipe()
		defer feed.Close()
		interrupt := make(chan os.Signal, 1)
		go func() {
			if err := c.WriteNg(feed); err != nil {
				t.Error(err)
			}
			interrupt <- os.Interrupt
		}()
		var out strings.Builder
		a := &auditor{broker: layers.NewTCPPortEndpoint(9092), used: map[use]amount{}}
		if a.run(in, &out, interrupt); !strings.HasPrefix(out.String(), `"shop"  produces  orders  3 records`) {
			t.Errorf("output %q", &out)
		}
	})
}

func TestShareConsumerIsCountedForItsAcquiredRecords(t *testing.T) {
	var b records.Builder
	b.Begin(records.NewBatchHeader())
	for range 10 {
		b.Append(0, nil, []byte("value"))
	}
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	id, resp := fastcodec.UUID{Lo: 7}, sharefetch.NewResponseData()
	p := resp.AddPartition(id, 0)
	p.Records = batch
	p.AcquiredRecords = []sharefetch.ResponseAcquiredRecordData{{FirstOffset: 1, LastOffset: 3}, {FirstOffset: 8, LastOffset: 20}}
	body, err := resp.AppendTo(nil, 1)
	if err != nil {
		t.Fatal(err)
	}
	s := &stream{auditor: &auditor{used: map[use]amount{}}}
	s.topics.Learn([]byte("jobs"), id)
	s.count(&tap.Message{Response: true, Key: fastcodec.ShareFetch, Version: 1, ClientID: "worker", Body: body})
	if got, want := s.used[use{"worker", "consumes", "jobs"}], (amount{5, len(batch)}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
