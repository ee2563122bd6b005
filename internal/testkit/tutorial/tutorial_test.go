package tutorial

import (
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestTutorialWorksAsPrinted(t *testing.T) {
	testenv.NeedGo(t)
	r := Runner{Root: "../../..", Dir: t.TempDir(), Port: func() int { return brokertest.ReservePort(t) }, Kcat: imitateKcat}
	if err := r.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestParseFindsCommandsAndTheirOutput(t *testing.T) {
	got := parse("```go\ncode\n```\n```console\n$ silent\n$ loud\none\ntwo\n```\nProse.\n```text\nthree\n```\n")
	want := []step{{"silent", ""}, {"loud", "one\ntwo\n"}, {"", "three\n"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyDotsMatchOtherText(t *testing.T) {
	for _, c := range []struct {
		shown, got string
		want       bool
	}{
		{"****\n", "****\n", true},
		{"****\n", "4111\n", false},
		{"****\n", "****\n4111\n", false},
		{"", "error\n", false},
		{"...\nb\n...\n", "a\nb\n", true},
		{"... b\n", "a b\n", true},
		{"...\nb\n...\n", "a\nc\n", false},
	} {
		if got := matches(c.shown, c.got); got != c.want {
			t.Errorf("matches(%q, %q) = %v", c.shown, c.got, got)
		}
	}
}
