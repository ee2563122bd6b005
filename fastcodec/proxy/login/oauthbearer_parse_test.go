package login

import (
	"regexp"
	"strings"
	"testing"
)

// bearerGrammar states what parseBearer accepts of the messages with one field "auth".
var bearerGrammar = regexp.MustCompile(`(?s)^n,(?:a=([^,]+))?,.*\x01auth=(?i:Bearer) +([\w.-]+)\x01`)

func TestParseBearerFollowsTheGrammar(t *testing.T) {
	messages := []string{""}
	for _, choices := range [][]string{
		{"n,,", "n,a=alice,", "n,a=,", "n,a=a=,", "n,alice,", "n,a=a\x01,", "n,a=alice", "n,", "y,,", "nn,,", ""},
		{"", "x", "\x01host=a,b", "\x01x=\n", "\x01auth=Bearer first"},
		{"\x01auth=", "\x01xauth=", "auth=", "\x01AUTH="},
		{"Bearer ", "bEARER   ", "Bearer", "Bearer\t", " Bearer ", "Basic ", ""},
		{"aZ09.-_", "", "a b", "a=", "a,", "é", "\xff"},
		{"\x01\x01", "\x01", "", "\x01x=y\x01\x01", "\x01auth=last\x01\x01"},
	} {
		var longer []string
		for _, message := range messages {
			for _, choice := range choices {
				longer = append(longer, message+choice)
			}
		}
		messages = longer
	}
	accepted := 0
	for _, message := range messages {
		id, token, ok := parseBearer(message)
		want := bearerGrammar.FindStringSubmatch(message)
		wantOK := want != nil && strings.Count(message, "\x01auth=") == 1
		if ok != wantOK || ok && (id != want[1] || token != want[2]) {
			t.Fatalf("parseBearer(%q) = %q, %q, %v; the grammar finds %q", message, id, token, ok, want)
		}
		if ok {
			accepted++
		}
	}
	if accepted == 0 {
		t.Error("no message was accepted")
	}
}

func BenchmarkParseBearer(b *testing.B) {
	const largest = 512 << 10 // of a frame before the login
	for _, x := range []struct{ name, message string }{
		{"token=8KB", "n,,\x01auth=Bearer " + strings.Repeat("aZ0.", 2<<10) + "\x01\x01"},
		{"token=512KB", "n,,\x01auth=Bearer " + strings.Repeat("aZ0.", largest/4) + "\x01\x01"},
		{"fields=512KB", "n,," + strings.Repeat("\x01auth", largest/5)},
	} {
		b.Run(x.name, func(b *testing.B) {
			for b.Loop() {
				parseBearer(x.message)
			}
		})
	}
}
