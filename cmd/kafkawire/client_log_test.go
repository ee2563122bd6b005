package main

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// Frames with the correlation id 8, of a consumer that talks to a leader and a coordinator.
var (
	fetchOut = frameOf("\x00\x01\x00\x0c\x00\x00\x00\x08\x00\x03app\x00" +
		"\xff\xff\xff\xff\x00\x00\x01\xf4\x00\x00\x00\x01\x00\x10\x00\x00\x00\x00\x00\x00\x4d\x00\x00\x00\x03\x01\x01\x01\x00")
	fetchIn     = frameOf("\x00\x00\x00\x08\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x4d\x01\x00")
	beatOut     = frameOf("\x00\x0c\x00\x04\x00\x00\x00\x08\x00\x03app\x00\x08billing\x00\x00\x00\x01\x03m1\x00\x00")
	beatIn      = frameOf("\x00\x00\x00\x08\x00\x00\x00\x00\x00\x00\x00\x00")
	rebalanceIn = frameOf("\x00\x00\x00\x08\x00\x00\x00\x00\x00\x00\x1b\x00")
)

// logOf returns a log with one escaped string per line.
func logOf(values ...[]byte) string {
	var log strings.Builder
	for _, value := range values {
		log.WriteString("DEBUG b'")
		for _, c := range value {
			fmt.Fprintf(&log, `\x%02x`, c)
		}
		log.WriteString("'\n")
	}
	return log.String()
}

// printedLine has some members of a line that the command json prints.
type printedLine struct {
	API        fastcodec.APIKey
	Name, Kind string
	Version    int16
	Body       struct{ ErrorCode fastcodec.ErrorCode }
}

func printedLines(t *testing.T, out string) (all []printedLine) {
	t.Helper()
	for text := range strings.Lines(out) {
		var line printedLine
		if err := json.Unmarshal([]byte(text), &line); err != nil {
			t.Fatal(err)
		}
		all = append(all, line)
	}
	return all
}

func TestResponsesWithOneIDFindTheirRequests(t *testing.T) {
	for _, c := range []struct {
		name   string
		frames [][]byte
		want   string
	}{
		{"wrong API", [][]byte{fetchOut, beatOut, fetchIn, rebalanceIn}, "Fetch v12 error 0, Heartbeat v4 error 27"},
		{"wrong version", [][]byte{fetchOut, beatOut, beatIn, fetchIn}, "Heartbeat v4 error 0, Fetch v12 error 0"},
		{"false error", [][]byte{beatOut, fetchOut, rebalanceIn, fetchIn}, "Heartbeat v4 error 27, Fetch v12 error 0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got []string
			for _, line := range printedLines(t, succeed(t, logOf(c.frames...), "json", "-")) {
				if line.Kind == "response" {
					got = append(got, fmt.Sprintf("%s v%d error %d", line.Name, line.Version, line.Body.ErrorCode))
				}
			}
			if strings.Join(got, ", ") != c.want {
				t.Errorf("got %q, want %s", got, c.want)
			}
		})
	}
}

func TestRecordingsAreReadAsOneLog(t *testing.T) {
	type recorded struct {
		T          float64
		Dir, Frame string
		Key        fastcodec.APIKey
		Version    int16
	}
	files, err := filepath.Glob("../../testdata/captures/*.jsonl.gz")
	if err != nil || len(files) == 0 {
		t.Fatalf("no recordings: %v", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			var all []recorded
			for _, text := range sampled(t, file, 1) {
				var r recorded
				if err := json.Unmarshal([]byte(text), &r); err != nil {
					t.Fatal(err)
				}
				all = append(all, r)
			}
			slices.SortStableFunc(all, func(a, b recorded) int { return cmp.Compare(a.T, b.T) })
			var frames [][]byte
			for _, r := range all {
				frames = append(frames, conform.Unhex(r.Frame))
			}
			printed := printedLines(t, succeed(t, logOf(frames...), "json", "-"))
			if len(printed) != len(all) {
				t.Fatalf("%d lines for %d frames", len(printed), len(all))
			}
			for i, r := range all {
				kind := "request"
				if r.Dir == "s2c" {
					kind = "response"
				}
				if kind == "response" && r.Key == fastcodec.APIVersions && r.Frame[16:20] == "0023" { // error 35
					r.Version = 0
				}
				if got := printed[i]; got.Kind != kind || got.API != r.Key || got.Version != r.Version {
					t.Errorf("frame %d: %s %s v%d, want %s %s v%d", i+1, got.API, got.Kind, got.Version, r.Key, kind, r.Version)
				}
			}
		})
	}
}

const keepFrames = "keep only the lines with frames"

// assignment returns the bytes of a consumer's assignment, which clients log beside their frames.
func assignment(version byte) []byte {
	return append([]byte{0, version}, "\x00\x00\x00\x01\x00\x06orders\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00"...)
}

func TestLogWithOtherBytesGetsAdvice(t *testing.T) {
	among := [][]byte{fetchOut, fetchIn, assignment(0), beatOut, beatIn}
	logs := map[string]string{
		"size 0":                 logOf(among...),
		"CR":                     strings.ReplaceAll(logOf(among...), "\n", "\r"),
		"size beyond the end":    logOf(fetchOut, fetchIn, assignment(3), beatOut, beatIn),
		"invalid size":           logOf(fetchOut, fetchIn, []byte("\xffkey"), beatOut, beatIn),
		"before the first frame": logOf(assignment(3), beatOut, beatIn),
		"frames in parts":        logOf(fetchOut[:4], fetchOut[4:], assignment(3), fetchIn[:4], fetchIn[4:]),
		"too many errors":        logOf(fetchOut, make([]byte, 8000), fetchIn),
	}
	for _, value := range among {
		logs["hex"] += fmt.Sprintf("DEBUG bytes=%x\n", value)
		logs["base64"] += fmt.Sprintf("DEBUG bytes: %q\n", base64.StdEncoding.EncodeToString(value))
		logs["lists"] += fmt.Sprintf("DEBUG bytes %d\n", value)
	}
	for name, log := range logs {
		for _, command := range []string{"json", "explain", "records", "verify", "json -line 4"} {
			code, _, stderr := kafkawire(log, append(strings.Fields(command), "-")...)
			if code != 1 || strings.Count(stderr, keepFrames) != 1 {
				t.Errorf("%s, %s: exit %d, %.500s", name, command, code, stderr)
			}
		}
	}
	if _, out, _ := kafkawire(logOf(among...), "json", "-"); len(printedLines(t, out)) != 2 {
		t.Errorf("want the two frames before the assignment:\n%s", out)
	}
	succeed(t, logOf(among...), "json", "-line", "2", "-") // no advice without an error
}

func TestOtherFailuresGetNoAdviceOnLines(t *testing.T) {
	derailed := slices.Concat(fetchOut, fetchIn, assignment(0), beatOut)
	long := frameOf(string(fetchOut[4:]) + strings.Repeat("\x00", 100))
	for name, text := range map[string]string{
		"binary":                          string(derailed),
		"one string":                      logOf(derailed),
		"one line of hex":                 fmt.Sprintf("%x\n", derailed),
		"one line in Markdown":            fmt.Sprintf("```\n%x\n```\n", derailed),
		"one line with a size 0":          fmt.Sprintf("%x00000000\n", fetchOut),
		"one line with two strings":       strings.Replace(logOf(fetchOut, assignment(0)), "\n", " ", 1),
		"one string in Markdown":          "```python\n" + logOf(derailed) + "```\n",
		"a cut frame in strings":          logOf(fetchOut[:20], fetchOut[20:40]),
		"strings without frames":          logOf(assignment(3), assignment(3)),
		"lists without frames":            "replicas [1 2 3]\nisr [1 2]\n",
		"padded hex after a label":        fmt.Sprintf("frame:\nbytes=%x0000000000000000\n", fetchOut),
		"a padded string in Markdown":     "```\n" + logOf(slices.Concat(fetchOut, make([]byte, 8))) + "```\n",
		"a padded list in Markdown":       fmt.Sprintf("```\n%d\n```\n", slices.Concat(fetchOut, make([]byte, 8))),
		"a cut frame with a row of zeros": logOf(long[:52], long[52:60]),
		"a cut dump":                      hex.Dump(long[:100]),
		"a cut second frame":              hex.Dump(slices.Concat(beatIn, long[:100])),
		"a malformed frame":               logOf(fetchOut, beatIn),
	} {
		if code, _, stderr := kafkawire(text, "json", "-"); code != 1 || strings.Contains(stderr, keepFrames) {
			t.Errorf("%s: exit %d, %s", name, code, stderr)
		}
	}
}

func TestFrameCanSpanTheStringsOfALog(t *testing.T) {
	want := succeed(t, logOf(fetchOut, fetchIn), "json", "-")
	if got := succeed(t, logOf(fetchOut, fetchIn[:4], fetchIn[4:9], fetchIn[9:]), "json", "-"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
