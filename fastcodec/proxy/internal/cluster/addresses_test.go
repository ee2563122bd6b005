package cluster

import (
	"fmt"
	"slices"
	"testing"
)

// TestAdvertise: {node} and {port} can stand anywhere in the address.
func TestAdvertise(t *testing.T) {
	for advertise, want := range map[string]string{
		"":                        ":19",
		"proxy.example":           "proxy.example:19",
		"proxy.example:443":       "proxy.example:443",
		"b{node}.kafka.example":   "b7.kafka.example:19",
		"b{node}.example:9{port}": "b7.example:919",
		"{port}.example:1{node}":  "19.example:17",
		"[::1]:{port}":            "::1:19",
		"::1":                     "::1:19",
	} {
		o := Options{Advertise: advertise}
		host, port, err := o.advertised(7, 19)
		if got := fmt.Sprintf("%s:%d", host, port); err != nil || got != want {
			t.Errorf("%q: %s, %v, want %s", advertise, got, err, want)
		}
	}
	o := Options{Advertise: "b{node}.kafka.example:9093"}
	for name, want := range map[string]int32{"b7.kafka.example": 7, "B2147483647.Kafka.example": 2147483647, "b.kafka.example": -1, "b-1.kafka.example": -1,
		"b2147483648.kafka.example": -1, "b7.kafka.example.org": -1, "": -1, "b+7.kafka.example": -1} {
		if node, ok := o.nodeOf(name); ok != (want >= 0) || ok && node != want {
			t.Errorf("%q: %d, %v", name, node, ok)
		}
	}
}

func TestAddressesAreNormalizedOrRefused(t *testing.T) {
	s, err := New(t.Context(), Options{Listen: ":0", Advertise: "proxy.test\r", Bootstrap: []string{"SSL://a:1, b:2", " c:3\r", ""}, Brokers: map[int32]string{1: " a:1"}})
	if err != nil {
		t.Fatal(err)
	}
	if o := s.options; !slices.Equal(o.Bootstrap, []string{"a:1", "b:2", "c:3"}) || o.Brokers[1] != "a:1" || o.Advertise != "proxy.test" {
		t.Errorf("%q, %v, %q", o.Bootstrap, o.Brokers, o.Advertise)
	}
	for i, o := range []Options{{Bootstrap: []string{""}}, {Bootstrap: []string{"a:99999"}}, {Brokers: map[int32]string{1: "a:1,b:1"}}, {Advertise: "a.test,b.test"}} {
		o.Listen, o.Bootstrap = ":0", append(o.Bootstrap, "b:1")
		if _, err := New(t.Context(), o); err == nil {
			t.Errorf("options %d are accepted", i)
		}
	}
}
