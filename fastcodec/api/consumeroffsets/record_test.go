package consumeroffsets

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/encode"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

const (
	commitKey   = "\x00\x01" + "\x00\x04shop" + "\x00\x06orders" + "\x00\x00\x00\x02"
	commitValue = "\x00\x03" + "\x00\x00\x00\x00\x00\x00\x00\x0c" + "\x00\x00\x00\x05" + "\x00\x01m" + "\x00\x00\x00\x00\x00\x00\x00\x07"
)

func TestParseFindsTypesAndFaults(t *testing.T) {
	var r Record
	if r.Type() != TypeUnknown {
		t.Errorf("the zero Record has type %v", r.Type())
	}
	for _, c := range []struct {
		name       string
		key, value []byte
		want       Type
		err        error
		text       string
	}{
		{name: "commit", key: []byte(commitKey), value: []byte(commitValue), want: TypeOffsetCommit},
		{name: "tombstone", key: []byte(commitKey), want: TypeOffsetCommit},
		{name: "trailing bytes", key: []byte(commitKey + "x"), value: []byte(commitValue + "y"), want: TypeOffsetCommit},
		{name: "group", key: []byte("\x00\x02\x00\x01g"), want: TypeGroupMetadata},
		{name: "share group", key: []byte("\x00\x0b\x00\x01g"), value: []byte("?"), want: TypeUnknown},
		{name: "later type", key: []byte("\x7f\xff"), value: []byte("?"), want: TypeUnknown},
		{name: "negative type", key: []byte("\xff\xff"), want: TypeUnknown},
		{"later version", []byte(commitKey), []byte("\x00\x05" + commitValue[2:]), TypeUnknown, fastcodec.ErrVersion, "OffsetCommitValue v5"},
		{"no key", nil, []byte(commitValue), TypeUnknown, fastcodec.ErrShort, "a record type"},
		{"empty value", []byte(commitKey), []byte{}, TypeUnknown, fastcodec.ErrShort, "a version"},
		{"cut key", []byte(commitKey[:12]), []byte(commitValue), TypeUnknown, fastcodec.ErrShort, "OffsetCommitKey v0: topic"},
		{"cut value", []byte(commitKey), []byte(commitValue[:24]), TypeUnknown, fastcodec.ErrShort, "OffsetCommitValue v3: commitTimestamp"},
		{"abort marker", []byte{0, 0, 0, 0}, make([]byte, 6), TypeUnknown, fastcodec.ErrShort, "topic"},
		{"commit marker", []byte{0, 0, 0, 1}, make([]byte, 6), TypeUnknown, fastcodec.ErrShort, "group"},
	} {
		if err := r.Parse([]byte(commitKey), []byte(commitValue)); err != nil { // nothing of it may remain
			t.Fatal(err)
		}
		err := r.Parse(c.key, c.value)
		if r.Type() != c.want || !errors.Is(err, c.err) || err != nil && !strings.Contains(err.Error(), c.text) {
			t.Errorf("%s: %v, %v; want %v, %v with %q", c.name, r.Type(), err, c.want, c.err, c.text)
		}
		key, value := r.OffsetCommit()
		if isCommit := c.want == TypeOffsetCommit; (key != nil) != isCommit || (value != nil) != (isCommit && c.value != nil) {
			t.Errorf("%s: views %v, %v", c.name, key, value)
		}
	}
}

// TestCommitsAreReadAsWritten covers both sides of each limit of the fast path, with one Record.
func TestCommitsAreReadAsWritten(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	lengths := []int{0, 1, 20, 126, 127, 128, 300, 16_400, fastcodec.MaxString}
	text := func() []byte { return bytes.Repeat([]byte{byte(random.Uint32())}, lengths[random.IntN(len(lengths))]) }
	var r Record
	for range 3000 {
		version := int16(random.IntN(5))
		wantKey := OffsetCommitKeyData{Group: text(), Topic: text(), Partition: random.Int32()}
		wantValue := NewOffsetCommitValueData()
		wantValue.Offset, wantValue.Metadata, wantValue.CommitTimestamp = random.Int64(), text(), random.Int64()
		if version == 1 {
			wantValue.ExpireTimestamp = random.Int64()
		}
		if version >= 3 {
			wantValue.LeaderEpoch = random.Int32()
		}
		if version == 4 && random.IntN(2) == 0 {
			wantValue.TopicID = fastcodec.UUID{Hi: random.Uint64(), Lo: random.Uint64()}
		}
		if version == 4 && random.IntN(3) == 0 {
			wantValue.UnknownTags = []fastcodec.Tag{{Number: 1, Data: make([]byte, 16)}}
		}
		key, keyErr := wantKey.AppendKey(nil)
		value, valueErr := wantValue.AppendValue(nil, version)
		if err := errors.Join(keyErr, valueErr, r.Parse(key, value)); err != nil {
			t.Fatal(err)
		}
		var gotKey OffsetCommitKeyData
		var gotValue OffsetCommitValueData
		k, v := r.OffsetCommit()
		k.CopyTo(&gotKey)
		v.CopyTo(&gotValue)
		gotKey.mem, gotValue.mem = nil, nil
		if !reflect.DeepEqual(gotKey, wantKey) || !reflect.DeepEqual(gotValue, wantValue) || v.Version() != version || len(k.Trailing())+len(v.Trailing()) > 0 {
			t.Fatalf("key %.40x, value %.80x: read %.20v, %.20v", key, value, gotKey, gotValue)
		}
	}
}

func TestStringsAboveTheLimitAreRefused(t *testing.T) {
	long := "\x80\x00" + strings.Repeat("x", 1<<15) // as an int16, the length is negative
	var r Record
	for _, c := range [][2]string{
		{"\x00\x01" + long + "\x00\x00" + "\x00\x00\x00\x00", commitValue},
		{"\x00\x01" + "\x00\x00" + long + "\x00\x00\x00\x00", commitValue},
		{commitKey, commitValue[:14] + long + commitValue[17:]},
	} {
		if err := r.Parse([]byte(c[0]), []byte(c[1])); !errors.Is(err, fastcodec.ErrNull) {
			t.Errorf("key %.8x, value %.18x: %v", c[0], c[1], err)
		}
	}
}

func TestFailedAppendLeavesItsBufferAlone(t *testing.T) {
	var r Record
	value := []byte(commitValue)
	if err := r.Parse([]byte(commitKey), value); err != nil {
		t.Fatal(err)
	}
	var data OffsetCommitValueData
	_, view := r.OffsetCommit()
	view.BorrowTo(&data)
	if out, err := data.AppendValue([]byte("x"), 5); !errors.Is(err, fastcodec.ErrVersion) || string(out) != "x" {
		t.Errorf("version 5: %q, %v", out, err)
	}
	if out, err := data.AppendValue(value[:0], 4); err == nil || len(out) > 0 || string(value) != commitValue {
		t.Errorf("over the borrowed value: %q, %v, which leaves %q", out, err, value)
	}
	if out, err := data.AppendValue([]byte("x"), 3); err != nil || string(out) != "x"+commitValue {
		t.Errorf("after other bytes: %q, %v", out, err)
	}
}

func TestReadingAndWritingAllocateNothing(t *testing.T) {
	groupKey := GroupMetadataKeyData{Group: []byte("shop")}
	group := NewGroupMetadataValueData()
	group.Members = make([]GroupMetadataValueMemberData, 30)
	offsetKey := OffsetCommitKeyData{Group: []byte("shop"), Topic: []byte("orders")}
	offset := NewOffsetCommitValueData()
	offset.TopicID.Lo = 1
	var r Record
	var key, value []byte
	var errs [6]error
	n := testenv.Allocations(100, func() {
		key, errs[0] = groupKey.AppendKey(key[:0])
		value, errs[1] = group.AppendValue(value[:0], 4)
		errs[2] = r.Parse(key, value)
		key, errs[3] = offsetKey.AppendKey(key[:0])
		value, errs[4] = offset.AppendValue(value[:0], 4)
		errs[5] = r.Parse(key, value)
	})
	if err := errors.Join(errs[:]...); err != nil || n > 0 && !encode.Debug {
		t.Errorf("%d allocations, %v", n, err)
	}
}
