package main

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// wantTotals lists data as hex on standard input, and as a binary file, which is mapped.
func wantTotals(t *testing.T, name string, data []byte, code int, totals string) {
	t.Helper()
	for _, file := range []string{"-", written(t, data)} {
		got, out, errs := kafkawire(hex.EncodeToString(data), "records", file)
		if got != code || !strings.HasSuffix(out, totals+"\n") {
			t.Errorf("%s in %s: exit code %d\n%s%swant %d and %q", name, file, got, out, errs, code, totals)
		}
	}
}

// With a version or a correlation id below 6, these frames begin like a segment.
func TestRecordsReadsAFrameWithoutItsSize(t *testing.T) {
	batch := oneBatch(t, 2, nil, []byte("hello"))
	check := func(name string, frame []byte) {
		payload := frame[fastcodec.SizePrefix:]
		wantTotals(t, name, payload, 0, fmt.Sprintf("2 records, %d bytes, left over 0, broken 0", len(batch)))
		damaged := bytes.Replace(payload, []byte("hello"), []byte("jello"), 1)
		wantTotals(t, name+" with a wrong checksum", damaged, 1, "left over 0, broken 1")
	}
	req, resp := produce.NewRequestData(), fetch.NewResponseData()
	req.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).Records = batch
	resp.AddPartition([]byte("orders"), fastcodec.UUID{Hi: 0x1234567890abcdef, Lo: 0x7edcba0987654321}, 0).Records = batch
	resp.SessionID = 987654321 // reads as the length of an incomplete batch
	for version := range int16(7) {
		frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: version, CorrelationID: 900}, &req)
		succeeds(t, err)
		check(fmt.Sprintf("Produce v%d", version), frame)
	}
	for _, version := range []int16{7, 11, 12, 17} {
		for id := range int32(7) {
			frame, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.Fetch, Version: version, CorrelationID: id}, &resp)
			succeeds(t, err)
			check(fmt.Sprintf("Fetch v%d, correlation id %d", version, id), frame)
		}
	}
}

// Both segments also fit a response that has no records.
func TestDamagedSegmentIsNoFrame(t *testing.T) {
	zeroed := make([]byte, 372)
	zeroed[7] = 60
	wantTotals(t, "an offset, then zeros", zeroed, 1, "broken 1")

	cut, err := hex.DecodeString("000000000000000000000f8d00000001025b2b67d600000000003b000001a284" +
		"b65609000001a284b65609ffffffffffffffffffffffffffff0000003c3a0000")
	succeeds(t, err)
	wantTotals(t, "a cut batch", cut, 0, "left over 64, broken 0")
}
