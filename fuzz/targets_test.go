package fuzz

import (
	"regexp"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// FuzzParse compares all readers on one body; see conform.Checker. Only the latest versions of four
// APIs have seeds, since Go stays with each seed for 100 ms. FuzzRandomBodies covers all messages.
func FuzzParse(f *testing.F) {
	messages, err := conform.Messages()
	if err != nil {
		f.Fatal(err)
	}
	checkers := make([]*conform.Checker, len(messages))
	seeded := regexp.MustCompile(`^(DescribeQuorum|Produce|Fetch|Metadata)Re(quest|sponse)$`)
	for i, m := range messages {
		if seeded.MatchString(m.Schema.Name) && m.Version == m.Schema.Valid.Max {
			f.Add(uint16(i), m.Naive.Write(new(m.Naive.Full()), nil))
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
