package main

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// changedAt returns a copy of b with another byte at an offset.
func changedAt(b []byte, at int, to byte) []byte {
	b = bytes.Clone(b)
	b[at] = to
	return b
}

const magicAt, baseTimestampAt = 16, 27 // offsets in a batch

func TestTreesAndPagesShowDamageAndFail(t *testing.T) {
	batch := batchesAt(t, 0)
	request := string(conform.Unhex(metadataV6Request))
	for input, fault := range map[string]string{
		fetchedLine(t, changedAt(batch, magicAt, 7)):         "is malformed",
		fetchedLine(t, changedAt(batch, baseTimestampAt, 7)): "has a wrong checksum",
		request[:len(request)-1]:                             "incomplete frame",
	} {
		for _, command := range []string{"explain", "page"} {
			if code, out, stderr := kafkawire(input, command, "-"); code != 1 || out == "" || !strings.Contains(stderr, fault) {
				t.Errorf("%s: exit %d, %d bytes of output, want %q in %s", command, code, len(out), fault, stderr)
			}
		}
	}
	for _, command := range []string{"explain", "page"} { // a broker may cut the last batch of a response
		succeed(t, fetchedLine(t, slices.Concat(batch, batch[:20])), command, "-")
	}
}
