package view

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/fault"
)

func started(body []byte) *Core {
	m := new(Core)
	m.Start(body, 0)
	return m
}

func TestTwoByteReadsOnlyVarintsOfTwoBytes(t *testing.T) {
	for i := range 1 << 16 {
		b := []byte{0xff, byte(i), byte(i >> 8)}
		want, n := binary.Uvarint(b[1:])
		if n != 2 {
			want = 0
		}
		if got := TwoByte(b, 1); got != int(want) || TwoByte(b, 2) != 0 {
			t.Fatalf("%x: got %d, want %d", b[1:], got, want)
		}
	}
}

func TestFieldsThatEndTheBodyAreRead(t *testing.T) {
	for k, body := range map[fault.Kind][]byte{
		fault.String16:         {0, 1, 'x'},
		fault.String16Nullable: {0xff, 0xfe},
		fault.CompactBytes:     append([]byte{0x81, 0x80, 2}, make([]byte, 32768)...),
	} {
		if end := started(body).Span(new([2]uint32), 0, k, "F", -1); end != len(body) {
			t.Errorf("%.4x ends at %d, want %d", body, end, len(body))
		}
	}
	if id := started(bytes.Repeat([]byte{0, 1}, 8)[:16:16]).UUID(0); id.Hi != 0x0001000100010001 || id.Lo != id.Hi {
		t.Errorf("got %x", id)
	}
	if end, n, base := started([]byte{0}).Strided(0, 1, fault.CompactCountNullable, "A:1", "F", -1); end != 1 || n != 0 || base != NullBase {
		t.Errorf("a null array ends at %d, and has %d elements at %d", end, n, base)
	}
}

func TestLongArrayOfFixedStructsMayHaveTags(t *testing.T) {
	const count = 200
	for _, every := range []int{1, count, count + 1} { // all have a tag, the last, none
		body := binary.AppendUvarint(nil, count+1)
		for i := range count {
			if body = append(body, byte(i), 0); (i+1)%every == 0 {
				body = append(body[:len(body)-1], 1, 9, 1, 1)
			}
		}
		m := started(body)
		end, n, base := m.Strided(0, 1, fault.CompactCount, "A:1", "F", -1)
		for i := range count {
			if end != len(body) || n != count || m.Body[m.Element(List{count, base}, i, 2)] != byte(i) {
				t.Fatalf("a tag every %d: element %d of %d is wrong; the array ends at %d of %d", every, i, n, end, len(body))
			}
		}
		m = started(body)
		m.Limit = count - 1 // only tags make an element take a word
		m.End, _, _ = m.Strided(0, 1, fault.CompactCount, "A:1", "F", -1)
		if tagged := every <= count; (m.End < 0) != tagged || tagged && (!errors.Is(m.Failed("M"), fastcodec.ErrIndexLimit) || len(m.Trailing()) > 0) {
			t.Errorf("a tag every %d: the index limit has the wrong effect", every)
		}
	}
}

func TestAppendingToAFieldLeavesTheBodyAlone(t *testing.T) {
	m := started([]byte("\x02ab"))
	if got := append(m.Bytes(1, 2), 'x'); string(got) != "ax" || string(m.Body) != "\x02ab" {
		t.Errorf("got %q, and the body is %q", got, m.Body)
	}
}
