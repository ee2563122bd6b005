package main

import (
	"io"
	"math"
	"runtime/debug"
	"strings"
	"testing"
)

func TestProxySetsTheMemoryLimitFromItsFlags(t *testing.T) {
	const unchanged = math.MaxInt64
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for _, test := range []struct {
		variable, flags string
		want            int64
	}{
		{"", "", 1800 << 20},
		{"", "-max-held 356MiB", 2300 << 20},
		{"", "-max-held 1MiB -max-connections 5000", 900 << 20},
		{"", "-max-connections 11024", 1950 << 20},
		{"", "-max-response 300MiB", 2200 << 20},
		{"", "-max-connections 0", unchanged},
		{"500MiB", "", unchanged},
		{"off", "", unchanged},
	} {
		t.Setenv("GOMEMLIMIT", test.variable)
		_, o, err := parseProxyFlags(io.Discard, strings.Fields("-listen :0 -bootstrap a:1 "+test.flags)...)
		if err != nil {
			t.Fatal(err)
		}
		debug.SetMemoryLimit(unchanged)
		limitMemory(o)
		if got := debug.SetMemoryLimit(-1); got != test.want {
			t.Errorf("GOMEMLIMIT=%s %s: the limit is %d MiB, want %d", test.variable, test.flags, got>>20, test.want>>20)
		}
	}
}
