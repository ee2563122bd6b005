package fastcodec

import (
	"math"
	"testing"
)

func TestSizesEqualWhatIsAppended(t *testing.T) {
	check := func(name string, n, size int, appended []byte) {
		if size != len(appended) {
			t.Errorf("%s for %d is %d, want %d", name, n, size, len(appended))
		}
	}
	var tags []Tag
	for _, n := range []int{0, 1, 126, 127, 128, 16382, 16383, 16384, MaxString} {
		p := append([]byte(nil), make([]byte, n)...) // null for 0
		check("SizeString", n, SizeString(n), AppendNullableString(nil, p))
		check("SizeCompactString", n, SizeCompactString(n), AppendNullableCompactString(nil, p))
		check("SizeBytes", n, SizeBytes(n), AppendNullableBytes(nil, p))
		check("SizeCompactBytes", n, SizeCompactBytes(n), AppendNullableCompactBytes(nil, p))
		check("SizeTags", len(tags), SizeTags(tags), AppendTags(nil, tags))
		tag := Tag{Number: uint32(n), Data: p}
		check("SizeTag", n, SizeTag(&tag), AppendTags(nil, []Tag{tag})[1:])
		tags = append(tags, tag)
	}
	for _, n := range []int{-1, 0, 126, 127, 1<<28 - 2, 1<<28 - 1, math.MaxInt32} {
		check("SizeCompactLength", n, SizeCompactLength(n), AppendCompactLength(nil, n))
	}
}
