package main

import (
	"encoding/base64"
	"strings"
	"testing"
)

// The proxy ends such a connection, but Kafka accepts it for the user of the last token.
func TestTalkFollowsALoginWithTwoTokens(t *testing.T) {
	field := func(sub string) string {
		return "auth=Bearer e30." + base64.RawURLEncoding.EncodeToString([]byte(`{"sub":"`+sub+`"}`)) + ".\x01"
	}
	const (
		id     = "\x00\x00\x00\x07"
		header = id + "\x00\x04demo"
	)
	message := string(frameOf("n,,\x01" + field("first") + field("last") + "\x01"))
	lines := exchangeLines("\x00\x11\x00\x01"+header+"\x00\x0bOAUTHBEARER", id+"\x00\x00\x00\x00\x00\x00") +
		exchangeLines("\x00\x24\x00\x00"+header+message, id+"\x00\x00\xff\xff\x00\x00\x00\x00") +
		exchangeLines("\x00\x10\x00\x00"+header, id+"\x00\x00\x00\x00\x00\x00")
	out := succeed(t, lines, "talk", "-json", "-")
	for line := range strings.Lines(out) {
		if strings.Contains(line, `"ListGroups"`) && strings.Contains(line, `"user":"last"`) {
			return
		}
	}
	t.Errorf("want ListGroups by the user of the last token:\n%s", out)
}
