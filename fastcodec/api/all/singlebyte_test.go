package all_test

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// TestSingleByteChanges: if one byte of a small body changes, the body is refused or written with the
// changed byte. The only exceptions are the known oddities.
func TestSingleByteChanges(t *testing.T) {
	counts := map[string]int{}
	all := slices.DeleteFunc(inputs(t, "vectors"), func(in input) bool { return in.Flavor != "smallest" })
	for _, in := range testenv.Sample(all) {
		singleBytes(t, in.Message, in.body, counts)
	}
	ours, err := shapes()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range testenv.Sample(ours) {
		// What Kafka's vectors are for its messages; and at the highest version one with
		// all there is.
		singleBytes(t, m, m.Layout.AppendSmallest(nil), counts)
		if v := m.Naive.Full(); m.Version == m.Schema.Valid.Max {
			singleBytes(t, m, m.Naive.Write(&v, nil), counts)
		}
	}
	for _, name := range slices.Concat(conform.AllOddities.Names(), []string{"refused", "written as changed"}) {
		if counts[name] == 0 && testenv.Long() {
			t.Errorf("no change: %s", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%8d %s", counts[name], name)
	}
}

// singleBytes changes every byte to every other value, but in quick runs each byte of a bool,
// number or UUID only in each bit. All readers see one change in 64, and those that are written
// in another way. The others are read by the view and written by the struct.
func singleBytes(t *testing.T, m *conform.Message, body []byte, counts map[string]int) {
	t.Helper()
	c := m.Checker()
	changed := bytes.Clone(body)
	var written []byte
	numbers, long := m.Numbers(body), testenv.Long()
	for at := range body {
		for d := 1; d < 256; d++ {
			if numbers[at] && d&(d-1) != 0 && !long {
				continue
			}
			changed[at] = body[at] ^ byte(d)
			if (at+d)%64 != 0 {
				if c.View.Parse(changed, m.Version) != nil {
					counts["refused"]++
					continue
				}
				c.Copy()
				var err error
				written, err = c.Data.AppendTo(written[:0], m.Version)
				if written = append(written, c.View.Trailing()...); err == nil && bytes.Equal(written, changed) {
					counts["written as changed"]++
					continue
				}
			}
			// Check wants the canonical form of an odd body to differ, to be canonical,
			// and to be that of any other to be the body itself.
			v, err := c.Check(changed)
			switch {
			case err != nil:
				t.Fatal(err)
			case !v.Accepted:
				counts["refused"]++
			case v.Odd == 0:
				counts["written as changed"]++
			default:
				counts[strings.Join(v.Odd.Names(), " and ")]++
				again := bytes.Clone(c.Canonical())
				if w, err := c.Check(again); err != nil || !w.Accepted || w.Odd != 0 || !bytes.Equal(c.Canonical(), again) {
					t.Fatalf("%v: %x is written %x, and that %x, %v", m, changed, again, c.Canonical(), err)
				}
			}
		}
		changed[at] = body[at]
	}
}
