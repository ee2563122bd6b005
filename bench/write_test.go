package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/all"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetfetch"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

// BenchmarkWrite writes recorded frames whole, and the bodies of large and tiny messages.
func BenchmarkWrite(b *testing.B) {
	compareRecorded(b)
	tiny := frame{sample.Frame{Name: "Metadata request of 4 bytes", Key: fastcodec.Metadata, Version: 1, Body: make([]byte, 4)}}
	for _, f := range append(responses(), offsetFetchResponse(), tiny) {
		compare(b, f.input(), writeSides(&f))
	}
}

// compareRecorded writes frames in their order, from the structs that each codec has read them into.
func compareRecorded(b *testing.B) {
	var all []readFrame
	var frames []frame
	formatters := map[string]*kmsg.RequestFormatter{}
	for _, in := range recorded(b) {
		f := newReadFrame(&in, formatters)
		if !bytes.Equal(f.writeKmsg(nil)[4:], f.Payload) {
			continue // kmsg can't write tagged fields in a header
		}
		if !bytes.Equal(f.write(nil)[4:], f.Payload) {
			b.Fatalf("%s is written differently", f.Name)
		}
		all, frames = append(all, f), append(frames, in)
	}
	var buf []byte
	compare(b, framesInput("recorded", frames), withKmsg(func() {
		for i := range all {
			buf = all[i].write(buf[:0])
			sink += uint64(len(buf))
		}
	}, func() {
		for i := range all {
			buf = all[i].writeKmsg(buf[:0])
			sink += uint64(len(buf))
		}
	}))
}

// readFrame is a frame with what both codecs read from it.
type readFrame struct {
	*frame
	codec     *all.Codec
	request   fastcodec.RequestHeaderData
	response  fastcodec.ResponseHeaderData
	kmsg      kmsgMessage
	formatter *kmsg.RequestFormatter // has the client ID
}

func newReadFrame(in *frame, formatters map[string]*kmsg.RequestFormatter) readFrame {
	f := readFrame{frame: in, codec: in.codec()}
	f.read()
	f.readKmsg()
	if !f.Response {
		id := fmt.Sprintf("%#v", f.request.ClientID)
		if formatters[id] == nil {
			formatters[id] = kmsg.NewRequestFormatter()
			if f.request.ClientID != nil {
				formatters[id] = kmsg.NewRequestFormatter(kmsg.FormatterClientID(string(f.request.ClientID)))
			}
		}
		f.formatter = formatters[id]
	}
	return f
}

func (f *readFrame) read() {
	if f.Response {
		h, _, err := fastcodec.ParseResponse(f.Payload, f.Key, f.Version)
		must(err)
		f.response.Key, f.response.Version = f.Key, f.Version
		h.CopyTo(&f.response)
	} else {
		h, _, err := fastcodec.ParseRequest(f.Payload)
		must(err)
		h.BorrowTo(&f.request)
	}
	must(f.codec.View.Parse(f.Body, f.Version))
	f.codec.Borrow()
}

func (f *readFrame) readKmsg() {
	f.kmsg = newKmsg(f.frame)
	must(f.kmsg.ReadFrom(f.Body))
}

func (f *readFrame) write(dst []byte) []byte {
	var err error
	if f.Response {
		dst, err = fastcodec.AppendResponse(dst, &f.response, f.codec.Data)
	} else {
		dst, err = fastcodec.AppendRequest(dst, &f.request, f.codec.Data)
	}
	must(err)
	return dst
}

func (f *readFrame) writeKmsg(dst []byte) []byte {
	if f.Response {
		return appendKmsgResponse(dst, f.response.CorrelationID, f.kmsg.(kmsg.Response))
	}
	return f.formatter.AppendRequest(dst, f.kmsg.(kmsg.Request), f.request.CorrelationID)
}

// appendKmsgResponse appends a whole frame. kmsg has no function for it.
func appendKmsgResponse(dst []byte, correlationID int32, k kmsg.Response) []byte {
	start := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	dst = binary.BigEndian.AppendUint32(dst, uint32(correlationID))
	if k.IsFlexible() && k.Key() != int16(fastcodec.APIVersions) {
		dst = append(dst, 0)
	}
	dst = k.AppendTo(dst)
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst
}

// writeSides write the body of a message into a buffer that is large enough.
func writeSides(f *frame) []side {
	d, k, version := f.data(), newKmsg(f), f.Version
	must(k.ReadFrom(f.Body))
	buf := make([]byte, 0, 2*len(f.Body)+1024)
	return withKmsg(func() {
		var err error
		written, err = d.AppendTo(buf, version)
		must(err)
	}, func() { written = k.AppendTo(buf) })
}

// offsetFetchResponse returns the offsets of 20 topics of 10 partitions.
func offsetFetchResponse() frame {
	offsets := offsetfetch.NewResponseData()
	group := offsetfetch.ResponseGroupData{GroupID: []byte("payments-consumer")}
	for i := range 20 {
		t := offsetfetch.ResponseTopicData{Topic: fmt.Appendf(nil, "orders.v1-%04d", i)}
		for j := range 10 {
			t.Partitions = append(t.Partitions, offsetfetch.ResponsePartitionData{Partition: int32(j), CommittedOffset: 12345, CommittedLeaderEpoch: 7, Metadata: []byte{}})
		}
		group.Topics = append(group.Topics, t)
	}
	offsets.Groups = append(offsets.Groups, group)
	body, err := offsets.AppendTo(nil, 8)
	must(err)
	return frame{sample.Frame{Name: "OffsetFetch", Key: fastcodec.OffsetFetch, Response: true, Version: 8, Body: body}}
}
