package rewrite

import (
	"errors"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestTenantPrefixesTopicsGroupsAndTransactions(t *testing.T) {
	edits, err := Tenant("Shop-7")
	if err != nil {
		t.Fatal(err)
	}
	const in = `{"transactionalId":"x","groupId":"g","producerId":1,"producerEpoch":0,"topics":[{"name":"t","partitions":[]}]}`
	want := strings.NewReplacer(`"x"`, `"Shop-7.x"`, `"g"`, `"Shop-7.g"`, `"t"`, `"Shop-7.t"`).Replace(in)
	if got, err := exchange(t, compiledByName(t, edits), fastcodec.TxnOffsetCommit, 0, false, &Context{}, in); err != nil || got != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}

func TestTenantRefusesNamesThatCollideOrMakeTopicsIllegal(t *testing.T) {
	for name, want := range map[string]string{"": "empty", "shop.eu": `has "."`, "shop_eu": `has "_"`, "a b": `has " "`, "café": `has "é"`, "a\n": `has "\n"`} {
		edits, err := Tenant(name)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got the error %v, want %s", name, err, want)
		}
		// A program that ignores the error must not give the client all names.
		if got := listed(t, compiledByName(t, edits), "a", name+".a"); len(got) > 0 {
			t.Errorf("%q: the edits show %q", name, got)
		}
	}
}

func TestEmptyPrefixHidesAllNames(t *testing.T) {
	r := compiledByName(t, Edits{Topics: Prefix("")})
	if got := listed(t, r, "shop.orders", "orders"); len(got) > 0 {
		t.Errorf("the client sees %q", got)
	}
	if got, err := deleted(t, r, "shop.orders"); !errors.Is(err, ErrRefused) {
		t.Errorf("the broker deletes %q, with the error %v", got, err)
	}
	if got := subscribed(t, r, ".*"); got != "" {
		t.Errorf("the client subscribes to %q", got)
	}
}
