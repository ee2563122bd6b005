package main

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// Totals of its first part could be taken for those of the segment.
func TestPipedSegmentAboveTheLimitIsNotListed(t *testing.T) {
	testenv.NeedMemory(t)
	stdin := io.MultiReader(bytes.NewReader(batchesAt(t, 0)), zeroReader{})
	var out, errs strings.Builder
	code := run([]string{"records", "-count", "-"}, stdin, &out, &errs)
	const want = "more than 128 MiB; only a segment in a file that isn't compressed can be larger"
	if code != 1 || !strings.Contains(errs.String(), want) || !strings.Contains(out.String(), "records: 0 batches") {
		t.Errorf("exit code %d\n%s%s", code, &out, &errs)
	}
}

// zeroReader reads zeros without end.
type zeroReader struct{}

func (zeroReader) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}
