// Bytes that one client has stored, and that the proxy reads for another.

package proxy

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describegroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/joingroup"
	"github.com/kafkawire/kafkawire/fastcodec/api/syncgroup"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// oddBytes are neither subscriptions nor assignments.
var oddBytes = map[string]string{
	"one byte":         "\x00",
	"null array":       "\x00\x00\xff\xff\xff\xff\xff\xff\xff\xff",
	"negative version": "\xff\xff\x00\x00\x00\x01\x00\x06secret\xff\xff\xff\xff",
	"cut short":        "\x00\x00\x00\x00\x00\x02\x00\x06secret\x00",
	"long text":        "secret" + string(bytes.Repeat([]byte("x"), 300)),
}

// These have the topics a.t and secret, or only one topic.
const (
	twoTopics      = "\x00\x00\x00\x00\x00\x02\x00\x03a.t\x00\x06secret\xff\xff\xff\xff"
	onlyOwn        = "\x00\x00\x00\x00\x00\x01\x00\x03a.t\xff\xff\xff\xff"
	onlyUnprefixed = "\x00\x00\x00\x00\x00\x01\x00\x01t\xff\xff\xff\xff"
)

func TestOddMemberDoesNotStopDescribeGroups(t *testing.T) {
	hide := Authorize(func(_ *Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode {
		if string(n.Text) == "secret" {
			return fastcodec.CodeTopicAuthorizationFailed
		}
		return 0
	})
	describe := func(groups int, good, odd string) *describegroups.ResponseData {
		g := describegroups.NewResponseGroupData()
		g.GroupID, g.ProtocolType = []byte("g"), []byte("consumer")
		g.Members = []describegroups.ResponseMemberData{
			{MemberMetadata: []byte(odd), MemberAssignment: []byte(odd)},
			{MemberMetadata: []byte(good), MemberAssignment: []byte(odd)},
		}
		return &describegroups.ResponseData{Groups: slices.Repeat([]describegroups.ResponseGroupData{g}, groups)}
	}
	prefix := rewrite.Edits{Topics: rewrite.Prefix("a.")}
	for _, tt := range []struct {
		options Options
		groups  int
		shown   string
	}{
		{Options{Handler: hide}, 2, onlyOwn},
		{Options{Handler: Chain(hide, hide)}, 1000, onlyOwn},
		{Options{Edits: prefix}, 2, onlyUnprefixed},
		{Options{Edits: prefix, Handler: hide}, 1000, onlyUnprefixed},
	} {
		c := newTrial(t, newProxy(t, tt.options))
		for name, odd := range oddBytes {
			for version := int16(0); fastcodec.DescribeGroups.HasVersion(version); version++ {
				c.broker = func(parcel) []byte { return encoded(t, describe(tt.groups, twoTopics, odd), version) }
				got := c.ask(fastcodec.DescribeGroups, version, &describegroups.RequestData{Groups: [][]byte{[]byte("g")}}).body
				if want := encoded(t, describe(tt.groups, tt.shown, ""), version); !bytes.Equal(got, want) {
					t.Errorf("%s, v%d: got %.300q, want %.300q", name, version, got, want)
				}
			}
		}
	}
}

func TestOddMemberDoesNotStopItsGroup(t *testing.T) {
	consumer := []byte("consumer")
	joined := func(good, odd string) *joingroup.ResponseData {
		members := []joingroup.ResponseMemberData{{Metadata: []byte(odd)}, {Metadata: []byte(good)}, {Metadata: []byte(odd)}}
		return &joingroup.ResponseData{ProtocolType: consumer, ProtocolName: []byte("range"), Members: members}
	}
	c, log := loggedTrial(t, Options{Edits: rewrite.Edits{Topics: rewrite.Prefix("a.")}})
	for name, odd := range oddBytes {
		for version := int16(0); fastcodec.JoinGroup.HasVersion(version); version++ {
			c.broker = func(parcel) []byte { return encoded(t, joined(twoTopics, odd), version) }
			got := c.ask(fastcodec.JoinGroup, version, &joingroup.RequestData{ProtocolType: consumer}).body
			if want := encoded(t, joined(onlyUnprefixed, "\x00\x00\x00\x00\x00\x00\xff\xff\xff\xff"), version); !bytes.Equal(got, want) {
				t.Errorf("%s, JoinGroup v%d: got %q, want %q", name, version, got, want)
			}
		}
		for version := int16(0); fastcodec.SyncGroup.HasVersion(version); version++ {
			c.broker = func(parcel) []byte {
				return encoded(t, &syncgroup.ResponseData{ProtocolType: consumer, Assignment: []byte(odd)}, version)
			}
			got := c.ask(fastcodec.SyncGroup, version, &syncgroup.RequestData{}).body
			if want := encoded(t, &syncgroup.ResponseData{ProtocolType: consumer}, version); !bytes.Equal(got, want) {
				t.Errorf("%s, SyncGroup v%d: got %q, want %q", name, version, got, want)
			}
		}
	}
	if log.count("subscription can't be read") == 0 || log.count("assignment can't be read") == 0 {
		t.Error("a warning is missing")
	}
}

func TestRefusedTopicOfAMemberStillEndsTheConnection(t *testing.T) {
	refuse := func(_, _ []byte) ([]byte, rewrite.Action) { return nil, rewrite.Refuse }
	c := newTrial(t, newProxy(t, Options{Edits: rewrite.Edits{Topics: rewrite.Names{Response: refuse}}}))
	members := []joingroup.ResponseMemberData{{Metadata: []byte(twoTopics)}, {Metadata: []byte{0}}}
	c.broker = func(parcel) []byte {
		return encoded(t, &joingroup.ResponseData{ProtocolType: []byte("consumer"), Members: members}, 9)
	}
	if got := c.try(fastcodec.JoinGroup, 9, &joingroup.RequestData{}).body; got != nil || c.err == nil {
		t.Errorf("%q, %v", got, c.err)
	}
}

// The function fails at a record that can be read, and the batch lacks a later one.
func TestErrorOfARecordFunctionIsNotTakenForCorruption(t *testing.T) {
	short := batchOf(t, "plain")
	binary.BigEndian.PutUint32(short[57:], 2) // the count of records
	binary.BigEndian.PutUint32(short[17:], crc32.Checksum(short[21:], crc32.MakeTable(crc32.Castagnoli)))
	resp := fetch.NewResponseData()
	resp.AddPartition([]byte("t"), fastcodec.UUID{}, 0).Records = short
	for _, cause := range []error{errors.New("no key"), fastcodec.ErrShort} {
		fail := inAllTopics(func(_ records.Record, e *records.Edit) { e.Fail(cause) })
		c := newTrial(t, newProxy(t, Options{Edits: rewrite.Edits{Records: rewrite.Records{Response: fail}}}))
		c.broker = func(parcel) []byte { return encoded(t, &resp, 12) }
		if got := c.try(fastcodec.Fetch, 12, new(fetch.NewRequestData())).body; got != nil || !errors.Is(c.err, cause) {
			t.Errorf("%v: got %q, %v", cause, got, c.err)
		}
	}
}

func TestUnreadableBatchStopsOnlyItsPartition(t *testing.T) {
	var b records.Builder
	h := records.NewBatchHeader()
	h.Attributes = records.Attributes(records.Gzip)
	b.Begin(h)
	b.Append(1, nil, []byte("secret"))
	odd, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	odd = append(odd, "trailing bytes, which Kafka stores"...)
	binary.BigEndian.PutUint32(odd[8:], uint32(len(odd)-12))
	binary.BigEndian.PutUint32(odd[17:], crc32.Checksum(odd[21:], crc32.MakeTable(crc32.Castagnoli)))

	fetched := func(code fastcodec.ErrorCode, batches ...[]byte) []byte {
		resp := fetch.NewResponseData()
		for i, batch := range batches {
			resp.AddPartition([]byte("t"), fastcodec.UUID{}, int32(i)).Records = batch
		}
		resp.Topics[0].Partitions[0].ErrorCode = code
		return encoded(t, &resp, 12)
	}
	read := func(rewrite.Topic) func(records.Record, *records.Edit) { return func(records.Record, *records.Edit) {} }
	c, log := loggedTrial(t, Options{Edits: rewrite.Edits{Records: rewrite.Records{Response: read}}})
	good := batchOf(t, "plain")
	damaged := bytes.Replace(good, []byte("plain"), []byte("slain"), 1)
	for _, bad := range [][]byte{odd, damaged} {
		c.broker = func(parcel) []byte { return fetched(0, bad, join(good, bad, good), good) }
		got := c.ask(fastcodec.Fetch, 12, new(fetch.NewRequestData())).body
		if want := fetched(fastcodec.CodeCorruptMessage, []byte{}, good, good); !bytes.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if log.count("a stored batch can't be read") == 0 {
		t.Error("no warning")
	}
}
