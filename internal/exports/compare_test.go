package main

import (
	"strings"
	"testing"
)

func TestTypeMayMoveOnlyWithAnAlias(t *testing.T) {
	const then = "x/proxy\n\tfunc Next() *TapMessage\nx/user\n\tfunc Print(proxy.TapMessage)\n"
	const moved = "x/user\n\tfunc Print(tap.Message)\nx/proxy\n\tfunc Next() *tap.Message\n"
	if gone := missing(then, moved); len(gone) != 2 {
		t.Errorf("without an alias, missing %q, want both functions", gone)
	}
	const alias = "\ttype TapMessage = tap.Message\n"
	if gone := missing(then, moved+alias); len(gone) != 0 {
		t.Errorf("with an alias, missing %q", gone)
	}
	if got := added(then, moved+alias); got != "x/proxy\n"+alias {
		t.Errorf("added %q, want the alias", got)
	}
}

func TestChangedFlagsAreMissing(t *testing.T) {
	const usage = "Usage: kafkawire json\n\nFlags:\n  -hex       read hex\n  -key API   choose an API\n"
	for _, test := range []struct{ from, to, want string }{
		{"-hex ", "-text", "kafkawire json: flag -hex"},
		{"-hex  ", "-hex N", "kafkawire json: flag -hex"},
		{"-key API", "-key    ", "kafkawire json: flag -key with a value"},
		{"-key API", "-key KEY", ""},
		{"read hex", "read text\n  -new       is new", ""},
	} {
		gone := missing(flags("json", usage), flags("json", strings.Replace(usage, test.from, test.to, 1)))
		if got := strings.Join(gone, "\n"); got != test.want {
			t.Errorf("%q to %q: missing %q, want %q", test.from, test.to, got, test.want)
		}
	}
}
