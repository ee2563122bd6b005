package fastcodec

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestTopicNames(t *testing.T) {
	var names TopicNames
	orders, unknown := UUID{1, 1}, UUID{0xfb0d1de1a3c54b0e, 0x8f0123456789abcd}
	if name, ok := names.Lookup(orders); name != "" || ok {
		t.Errorf("an empty TopicNames knows %q", name)
	}
	names.Learn([]byte("orders"), orders)
	names.Learn([]byte("no id"), UUID{})
	names.Learn(nil, UUID{2, 2})
	names.Learn([]byte(strings.Repeat("x", 250)), UUID{3, 3})
	for _, c := range []struct {
		name string
		id   UUID
		want string
	}{
		{"", orders, "orders"},
		{"orders", UUID{}, "orders"},
		{"users", orders, "users"}, // the message's own name is the better source
		{"", unknown, "-w0d4aPFSw6PASNFZ4mrzQ"},
		{"", UUID{}, ""},
		{"", UUID{0, 1}, "__cluster_metadata"},
		{"", UUID{2, 2}, UUID{2, 2}.Base64()},
		{"", UUID{3, 3}, UUID{3, 3}.Base64()},
		{strings.Repeat("x", 300), UUID{}, strings.Repeat("x", 300)},
	} {
		for range 2 {
			if got := names.Name([]byte(c.name), c.id); got != c.want {
				t.Errorf("Name(%q, %v) = %q, want %q", c.name, c.id, got, c.want)
			}
		}
	}
	if _, ok := names.Lookup(unknown); ok {
		t.Error("Name made an id known")
	}
	names.Learn([]byte("orders-2"), orders)
	if name, _ := names.Lookup(orders); name != "orders-2" {
		t.Errorf("after a second Learn the name is %q", name)
	}
}

func TestTopicNamesAllocateForNewNamesOnly(t *testing.T) {
	var names TopicNames
	name, id, unknown := []byte("orders"), UUID{1, 1}, UUID{2, 2}
	names.Learn(name, id)
	names.Name(nil, unknown)
	if n := testenv.Allocations(100, func() {
		names.Learn(name, id)
		sinkInt = len(names.Name(name, UUID{})) + len(names.Name(nil, id)) + len(names.Name(nil, unknown))
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// TestTopicNamesAreBounded: a peer that invents names can't make it large or slow.
func TestTopicNamesAreBounded(t *testing.T) {
	names := TopicNames{Max: 1000}
	start := time.Now()
	for i := range uint64(testenv.Scale(20_000, 300_000)) {
		name := fmt.Appendf(nil, "topic-%d", i)
		names.Learn(name, UUID{i + 1, 0})
		if got, _ := names.Lookup(UUID{i + 1, 0}); got != string(name) {
			t.Fatalf("%s was learned, Lookup returns %q", name, got)
		}
		names.Name(nil, UUID{0, i + 1})
	}
	if len(names.byID) != 1000 || len(names.names) != 1000 {
		t.Errorf("%d ids and %d names, want 1000", len(names.byID), len(names.names))
	}
	if d := time.Since(start); d > time.Minute {
		t.Errorf("took %v", d)
	}
}

func TestTopicNamesServeManyGoroutines(t *testing.T) {
	names := TopicNames{Max: 50}
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			for i := range uint64(2000) {
				id, name := UUID{i%100 + 1, 0}, fmt.Appendf(nil, "topic-%d", i%100)
				names.Learn(name, id)
				if got := names.Name(name, id); got != string(name) {
					t.Errorf("%q comes out as %q", name, got)
				}
				if got, ok := names.Lookup(id); ok && got != string(name) {
					t.Errorf("%v is %q, want %q", id, got, name)
				}
			}
		})
	}
	group.Wait()
}
