package main

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

func TestProxyAcceptsTheCommandsOfItsManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/proxy.md")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer("\\\r\n", "", "\\\n", "").Replace(string(page))
	commands := regexp.MustCompile(`(?m)^ +kafkawire proxy (.*)`).FindAllStringSubmatch(text, -1)
	if len(commands) == 0 {
		t.Fatal("the page has no command")
	}
	for _, command := range commands {
		_, o, err := parseProxyFlags(io.Discard, strings.Fields(command[1])...)
		if err == nil {
			_, err = proxy.NewServer(o)
		}
		if err != nil {
			t.Errorf("%s: %v", command[1], err)
		}
	}
}
