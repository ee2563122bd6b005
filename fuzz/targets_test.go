package fuzz

import (
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// FuzzParse compares all readers on one body; see conform.Checker.
func FuzzParse(f *testing.F) {
	messages, err := conform.Messages()
	if err != nil {
		f.Fatal(err)
	}
	seeds, err := conform.Seeds(messages)
	if err != nil {
		f.Fatal(err)
	}
	checkers := make([]*conform.Checker, len(messages))
	for i, m := range messages {
		for _, body := range seeds[m] {
			if len(body) <= 64 {
				f.Add(uint16(i), body)
				break
			}
		}
	}
	f.Fuzz(func(t *testing.T, which uint16, body []byte) {
		i := int(which) % len(messages)
		if checkers[i] == nil {
			checkers[i] = messages[i].Checker()
		}
		if _, err := checkers[i].Check(body); err != nil {
			t.Fatalf("%s: %x: %v", messages[i], body, err)
		}
	})
}
