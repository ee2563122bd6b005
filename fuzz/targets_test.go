package fuzz

import (
	"bytes"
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

// FuzzRoundTrip copies an accepted body to its struct and writes it. The result has to be
// accepted, too, and to be written with the same bytes.
func FuzzRoundTrip(f *testing.F) {
	messages, err := conform.Messages()
	if err != nil {
		f.Fatal(err)
	}
	codecs := make([]*conform.Codec, len(messages))
	for i := range messages {
		if i%7 == 0 {
			f.Add(uint16(i), []byte{0, 0, 0, 0, 0, 0, 0, 0})
		}
	}
	f.Fuzz(func(t *testing.T, which uint16, body []byte) {
		i := int(which) % len(messages)
		m := messages[i]
		if codecs[i] == nil {
			codecs[i] = m.New()
		}
		c := codecs[i]
		if c.View.Parse(body, m.Version) != nil {
			return
		}
		trailing := bytes.Clone(c.View.Trailing())
		c.Copy()
		once, err := c.Data.AppendTo(nil, m.Version)
		if err != nil {
			t.Fatalf("%s: %x: %v", m, body, err)
		}
		// Keep the trailing bytes: they count as remaining bytes when a count is checked.
		if err := c.View.Parse(append(bytes.Clone(once), trailing...), m.Version); err != nil {
			t.Fatalf("%s: %x written as %x: %v", m, body, once, err)
		}
		c.Copy()
		if twice, err := c.Data.AppendTo(nil, m.Version); err != nil || !bytes.Equal(once, twice) {
			t.Fatalf("%s: %x written as %x, then %x (%v)", m, body, once, twice, err)
		}
	})
}
