package rewrite

import (
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestWithReplacesOnlyTheEditsThatAreSet(t *testing.T) {
	base := compiled(t, Edits{Groups: Prefix("all."), Transactions: Prefix("all.")}, false)
	a, b := base.With(Edits{Groups: Prefix("a.")}), base.With(Edits{Groups: Prefix("b.")})
	responsesOnly := base.With(Edits{Groups: Names{Response: rename}})
	const in = `{"transactionalId":"x","producerId":1,"producerEpoch":0,"groupId":"g"}`
	for r, group := range map[*Rewriter]string{base: "all.g", a: "a.g", b: "b.g", responsesOnly: "g"} {
		want := strings.NewReplacer(`"x"`, `"all.x"`, `"g"`, `"`+group+`"`).Replace(in)
		if got, err := exchange(t, r, fastcodec.AddOffsetsToTxn, 3, false, &Context{}, in); err != nil || got != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
	if a.planSet != b.planSet {
		t.Error("two tenants don't share their plans")
	}
}

func TestRequestWithNilOrLocalContextAllocatesNothing(t *testing.T) {
	promised(t)
	r := compiled(t, Edits{Topics: Prefix("a.")}, false)
	frame, dst := withRecords(t, fastcodec.Produce, 9, nil, nil), make([]byte, 0, 1<<10)
	n := testenv.Allocations(20, func() {
		var local Context
		for _, ctx := range []*Context{nil, &local} {
			if _, changed, err := r.Request(dst, frame, ctx); !changed || err != nil {
				t.Fatal(changed, err)
			}
		}
	})
	if n > 0 {
		t.Errorf("%v allocations", n)
	}
}
