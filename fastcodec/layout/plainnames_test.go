package layout_test

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// unevenBody has a dozen random elements in each outer array. Its strings have many lengths, and
// half of its ids are zero.
func unevenBody(m *conform.Message, r *rand.Rand) []byte {
	v := m.Naive.Small()
	for i, f := range m.Naive.Fields {
		for array := &v.Fields[i]; f.Array && len(array.Items) < 12; {
			item := m.Naive.Small().Fields[i].Items[0]
			if f.Struct != nil && r.IntN(3) == 0 {
				item = f.Struct.Random(r, false)
			}
			array.Items = append(array.Items, item)
		}
	}
	m.Naive.Each(&v, func(f *conform.Field, _ *conform.Struct, v *conform.Value) {
		switch {
		case f == nil || f.Array:
		case f.Type == "string":
			v.Bytes = bytes.Repeat([]byte{'a' + byte(r.IntN(26))}, []int{0, 1, 2, 3, 4, 5, 6, 7, 126, 127, 300}[r.IntN(11)])
		case f.Name == "ResourceType":
			v.Number = 1 << r.IntN(6)
		case f.Type == "uuid":
			v.Bytes = append(make([]byte, 15), byte(r.IntN(2)*r.IntN(256)))
		}
	})
	return m.Naive.Write(&v, nil)
}

func TestNamesOfUnevenLengthsAreFoundInWholeCutAndChangedBodies(t *testing.T) {
	all, err := conform.Messages()
	if err != nil {
		t.Fatal(err)
	}
	r := rand.New(rand.NewPCG(1, 2))
	for _, m := range testenv.Sample(all) {
		collect := func(body []byte) (names []layout.Name, _ error) {
			for n, err := range m.Layout.Names(body) {
				if err != nil {
					return names, err
				}
				names = append(names, n)
			}
			return names, nil
		}
		body := unevenBody(m, r)
		whole, _ := collect(body)
		if err := m.CheckNames(body); err != nil {
			t.Fatalf("%v: %.1500v", m, err)
		}
		for _, n := range whole {
			if field := body[n.Offset:]; !bytes.Contains(field[:min(len(field), 2+len(n.Text))], n.Text) {
				t.Fatalf("%v: %v isn't at offset %d", m, n, n.Offset)
			}
		}
		for _, n := range whole[max(len(whole)-4, 0):] {
			at := n.Offset + r.IntN(4) - 1
			if at < 0 || at >= len(body) {
				continue
			}
			if first, err := collect(body[:at:at]); err != fastcodec.ErrShort || first != nil && !reflect.DeepEqual(first, whole[:len(first)]) {
				t.Fatalf("%v, %d bytes: %v, %v", m, at, first, err)
			}
			changed := slices.Clone(body)
			changed[at] = []byte{0, 1, 0x80, 0xff}[r.IntN(4)]
			if err := m.CheckNames(changed); err != nil {
				t.Fatalf("%v, changed at %d: %.1500v", m, at, err)
			}
		}
	}
}
