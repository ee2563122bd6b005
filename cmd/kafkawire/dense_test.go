package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// denseBody returns an OffsetFetch v8 request for n topics without a name or partitions. Each
// takes 3 bytes, and far more as JSON or in a struct.
func denseBody(n int) string {
	return "\x02\x02g" + string(fastcodec.AppendUvarint(nil, uint32(n+1))) + strings.Repeat("\x01\x01\x00", n) + "\x00\x00\x00"
}

func TestDenseFrameFailsWithoutItsNeighbours(t *testing.T) {
	testenv.Load(t)
	const header = "\x00\x09\x00\x08\x00\x00\x00\x07\xff\xff\x00"
	dense, small := string(frameOf(header+denseBody(10_000_000))), string(frameOf(header+denseBody(1)))
	for command, want := range map[string]string{
		"json":             "too many elements",
		"explain":          "fields in a frame",
		"page":             "fields in a frame",
		"verify":           "too many elements",
		"replay -repeat 0": "too many elements",
	} {
		code, out, stderr := kafkawire(dense+small, append(strings.Fields(command), "-")...)
		if code != 1 || out == "" || len(out) > 1<<20 || !strings.Contains(stderr, "frame 1") || !strings.Contains(stderr, want) || strings.Contains(stderr, "frame 2") {
			t.Errorf("%s: exit %d, %d bytes of output, %s", command, code, len(out), stderr)
		}
	}
}

func TestVerifyCountsADenseBodyAsADifferenceFromKafka(t *testing.T) {
	testenv.Load(t)
	line := fmt.Sprintf(`{"api":9,"name":"OffsetFetch","kind":"request","version":8,"change":"dense","bytes":"%x","accepted":true,"left":0,"body":{},"againError":""}`,
		denseBody(10_000_000))
	if out := succeed(t, line, "verify", "-"); !strings.Contains(out, "D5 0, D6 1\n") {
		t.Error(out)
	}
}
