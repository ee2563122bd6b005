package layout_test

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	. "github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// collector keeps the leaves and their paths.
type collector struct {
	leaves []Node
	paths  []string
}

func (c *collector) Open(*Node)  {}
func (c *collector) Close(*Node) {}
func (c *collector) Leaf(n *Node) {
	p := PathOf(n.Path)
	c.leaves = append(c.leaves, *n)
	c.paths = append(c.paths, p.String())
}

// TestCutBodies: wherever a body is cut, the fields before are shown as in the whole
// body, and Cut names the field with the cut.
func TestCutBodies(t *testing.T) {
	list, step := vectors(t, "vectors"), testenv.Scale(128, 16)
	for i := range list {
		v := &list[i]
		if i%step != 0 && v.Name != "DescribeQuorum" {
			continue
		}
		m, body := v.m, v.body
		var whole collector
		end, cut, err := m.WalkCut(body, len(body), &whole)
		if err != nil || cut != nil || end != len(body) {
			t.Fatalf("%v: %v %v, ends at %d", v, cut, err, end)
		}
		for n := range min(len(body), 512) {
			var part collector
			end, cut, err := m.WalkCut(body[:n:n], len(body), &part)
			if err != nil || cut == nil || end != n {
				t.Fatalf("%v cut at %d: %v %v, ends at %d", v, n, cut, err, end)
			}
			if cut.Offset+cut.Have != n || cut.Missing < 1 || cut.Offset > n {
				t.Fatalf("%v cut at %d: %+v", v, n, cut)
			}
			for i, got := range part.leaves {
				want := &whole.leaves[i]
				if part.paths[i] != whole.paths[i] || got.Offset != want.Offset || got.Kind != want.Kind || got.Value != want.Value {
					t.Fatalf("%v cut at %d: node %d is %+v, want %+v", v, n, i, got, want)
				}
				last := i == len(part.leaves)-1
				if got.Cut && !last || !got.Cut && (got.Size != want.Size || string(got.Content) != string(want.Content)) {
					t.Fatalf("%v cut at %d: node %d is %+v, want %+v", v, n, i, got, want)
				}
			}
			// No complete field is missing.
			shown := len(part.leaves)
			for i := range whole.leaves {
				if w := &whole.leaves[i]; w.Offset+w.Size <= n && i >= shown && w.Size > 0 && w.Kind != TagNumber && w.Kind != TagSize && w.Kind != Length && w.Kind != Marker {
					t.Fatalf("%v cut at %d: %s at %d not shown", v, n, whole.paths[i], w.Offset)
				}
			}
		}
	}
}

// TestCutSnapshot: counts and sizes are compared with the size of the whole body.
func TestCutSnapshot(t *testing.T) {
	m, err := For(fastcodec.Metadata, false, 1)
	if err != nil {
		t.Fatal(err)
	}
	front := conform.Unhex("00000100" + "0003" + "6162")
	_, cut, err := m.WalkCut(front, 4+256*5, nil)
	if err != nil || cut == nil || cut.Path.String() != "Topics[0].Name" || cut.Offset != 4 || cut.Have != 4 || cut.Missing != 1 {
		t.Errorf("%+v, %v", cut, err)
	}
	if _, cut, err = m.WalkCut(front, 100, nil); err == nil || cut != nil {
		t.Errorf("%+v, %v: a count above what the whole body can hold", cut, err)
	}
}

// TestCutTrees: a frame cut anywhere has a tree.
func TestCutTrees(t *testing.T) {
	for _, kind := range []string{"request", "response"} {
		frame := sample(t, "DescribeQuorum", kind, 2)
		for n := range frame {
			nodes, cut, err := Frame{Data: frame[:n:n], Key: 55, Version: 2, Response: kind == "response"}.Nodes()
			if err != nil || cut == nil || cut.Offset+cut.Have != n || cut.Missing < 1 || len(nodes) == 0 {
				t.Errorf("%s cut at %d: %+v, %v", kind, n, cut, err)
			}
		}
	}
}
