package main

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

func TestEarlierLoginCountsWhateverItsMechanism(t *testing.T) {
	passwords := map[string]string{"bob": "secret"}
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"} {
		for name, want := range map[string]bool{"bob": true, "alice": false, "": false} {
			earlier := proxy.Principal{Mechanism: mechanism, Name: name}
			if got := validToken(passwords, "\x00bob\x00secret", earlier); got != want {
				t.Errorf("bob after %+v: accepted: %v, want %v", earlier, got, want)
			}
		}
	}
}
