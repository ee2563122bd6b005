// The work for many files grows in proportion to their number.

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// manyCaptures returns n files of a minute each. Each has some short connections, and the frames that
// more adds. The argument exchange adds a request and its response.
func manyCaptures(t *testing.T, n, short int, more func(c *talktest.Capture, i int, exchange func(*talktest.Conn))) (names []string) {
	var c talktest.Capture
	dir := t.TempDir()
	for i := range n {
		at := time.Unix(1.8e9, 0).Add(time.Duration(i) * time.Minute)
		exchange := func(x *talktest.Conn) {
			x.Say(at, false, frameOf(produceV1))
			x.Say(at, true, frameOf(notLeaderV1))
		}
		more(&c, i, exchange)
		for j := range short {
			x := c.Dial(at, fmt.Sprint("10.0.0.2:", 10000+i*short+j), "10.0.0.9:9092")
			exchange(x)
			x.Close(at, false)
		}
		names = append(names, filepath.Join(dir, fmt.Sprint("cap", i)))
		succeeds(t, os.WriteFile(names[i], []byte(pcap(t, &c)), 0o600))
		c.Packets = nil
	}
	return names
}

func joinAs(c *talktest.Capture, client int) *talktest.Conn {
	return c.Join(fmt.Sprint("10.0.0.1:", 10000+client), "10.0.0.9:9092")
}

// oneSeries returns n captures that share a connection.
func oneSeries(t *testing.T, n, short int) []string {
	var lasting *talktest.Conn
	return manyCaptures(t, n, short, func(c *talktest.Capture, i int, exchange func(*talktest.Conn)) {
		if i == 0 {
			lasting = joinAs(c, 0)
		}
		exchange(lasting)
	})
}

// manySegments returns a folder with a log of n segments.
func manySegments(t *testing.T, name string, n int) []string {
	files := folderFiles{logName(15): nil, logName(30): nil}
	for i := range n {
		files[logName(5*i)] = batchesAt(t, 5*i)
	}
	return []string{logFolder(t, name, files)}
}

// wantProportion fails if the work for 4n files is over 5 times that for n.
func wantProportion(t *testing.T, name string, n int, work func(n int) uint64) {
	t.Helper()
	if few, many := work(n), work(4*n); few == 0 || many > 5*few {
		t.Errorf("%s: %d for %d files, and %d for %d", name, few, n, many, 4*n)
	}
}

func TestAllocatedBytesGrowWithTheNumberOfFiles(t *testing.T) {
	allocated := func(args ...string) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		kafkawire("", args...)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	for _, command := range append([][]string{{"talk"}}, frameCommands...) {
		wantProportion(t, command[0], 25, func(n int) uint64 { return allocated(slices.Concat(command, oneSeries(t, n, 10))...) })
	}
	wantProportion(t, "metadata log", 50, func(n int) uint64 {
		return allocated("records", "-count", manySegments(t, metadataFolder, n)[0])
	})
}

// Comparing files in pairs allocates nothing, so this counts how often the busiest statement runs.
func TestStatementsGrowWithTheNumberOfFiles(t *testing.T) {
	testenv.Load(t)
	testenv.NeedGo(t)
	run := func(name string, args ...string) {
		if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %.500s", err, out)
		}
	}
	program := filepath.Join(t.TempDir(), "kafkawire.exe")
	run("go", "build", "-covermode=count", "-coverpkg=.,../../internal/inspect/talk", "-o", program)
	busiest := func(args []string) (most uint64) {
		dir := t.TempDir()
		t.Setenv("GOCOVERDIR", dir)
		run(program, args...)
		run("go", "tool", "covdata", "textfmt", "-i", dir, "-o", filepath.Join(dir, "text"))
		text, err := os.ReadFile(filepath.Join(dir, "text"))
		succeeds(t, err)
		for line := range strings.Lines(string(text)) {
			if strings.Contains(line, "/files.go:") || strings.Contains(line, "/parts.go:") {
				n, err := strconv.ParseUint(strings.Fields(line)[2], 10, 64)
				succeeds(t, err)
				most = max(most, n)
			}
		}
		return most
	}
	// connections returns captures in which file i has the connections with the numbers that of returns.
	connections := func(of func(i int) []int) func(n int) []string {
		return func(n int) []string {
			all := map[int]*talktest.Conn{}
			return manyCaptures(t, n, 0, func(c *talktest.Capture, i int, exchange func(*talktest.Conn)) {
				for _, id := range of(i) {
					if all[id] == nil {
						all[id] = joinAs(c, id)
					}
					exchange(all[id])
				}
			})
		}
	}
	for name, files := range map[string]func(n int) []string{
		"one series":   func(n int) []string { return oneSeries(t, n, 2) },
		"unrelated":    connections(func(i int) []int { return []int{i} }),
		"short series": connections(func(i int) []int { return []int{i / 2} }),
		"three hosts":  connections(func(i int) []int { return []int{i % 3} }),
		// Each second file lacks the lasting connections, and the next one joins it to the series.
		"side files": connections(func(i int) []int { return [][]int{{i + 2}, {i + 1, 0, 1}}[i%2] }),
		"copies":     func(n int) []string { return slices.Repeat(oneSeries(t, 1, 0), n) },
	} {
		wantProportion(t, name, 50, func(n int) uint64 { return busiest(append([]string{"verify"}, files(n)...)) })
	}
	wantProportion(t, "segments", 50, func(n int) uint64 { return busiest(append([]string{"records"}, manySegments(t, "orders-0", n)...)) })
}

// The outlines of all files are in memory at once, and each has every lasting connection.
func TestOutlineTakesLittleMemory(t *testing.T) {
	const connections = 5000
	names := manyCaptures(t, 1, 0, func(c *talktest.Capture, _ int, exchange func(*talktest.Conn)) {
		for i := range connections {
			exchange(joinAs(c, i))
		}
	})
	before := testenv.LiveHeap()
	files := new(env).lookInto(slices.Repeat(names, 4), true)
	if each := (testenv.LiveHeap() - before) / connections / int64(len(files)); each > 400 || len(files[0].Ends) != 2*connections {
		t.Errorf("%d bytes per connection and file, and %d directions", each, len(files[0].Ends))
	}
}

func TestCapturesThatAreNamedLikeSegmentsFormASeries(t *testing.T) {
	_, thirds := ringOf()
	var files []string
	for i, third := range thirds {
		files = append(files, filepath.Join(t.TempDir(), logName(i)))
		succeeds(t, os.WriteFile(files[i], []byte(pcap(t, third)), 0o600))
	}
	wantFrames(t, "verify", 0, 18, "", files...)
}

func TestLossInASeriesNamesItsFileOrTheSeries(t *testing.T) {
	all := conversationAt(0, "10.0.0.9:9092", 12, time.Millisecond)
	request := firstSaid(all, 6)
	for name, lost := range map[string][2]int{"a request": {request, request + 2}, "its beginning": {request, request + 1}, "its end": {request + 1, request + 2}} {
		var files []string
		packets := slices.Delete(slices.Clone(all), lost[0], lost[1])
		for chunk := range slices.Chunk(packets, len(packets)/5+1) {
			files = append(files, saved(t, pcapOf(t, chunk)))
		}
		series := "kafkawire: " + files[0] + " to " + files[4] + ": not all requests and responses could be read"
		for _, command := range frameCommands {
			code, _, errs := kafkawire("", slices.Concat(command, files)...)
			if code != 1 || !strings.Contains(errs, series) || strings.Count(errs, files[4]) != 1 {
				t.Errorf("%s, %s: exit code %d\n%s", name, command[0], code, errs)
			}
		}
	}
}

func TestMissingRotatedFileIsAnError(t *testing.T) {
	files := oneSeries(t, 3, 0)
	wantApart(t, files[2], 4, "", files[0], files[2])
	for _, command := range append(frameCommands, []string{"talk"}) {
		if code, _, errs := kafkawire("", append(command, files[0], files[2])...); code != 1 || !strings.Contains(errs, "name all rotated files") {
			t.Errorf("%s: exit code %d, %s", command[0], code, errs)
		}
		if code, _, errs := kafkawire("", append(command, files[2], files[0], files[1])...); code != 0 {
			t.Errorf("%s with all files: exit code %d, %s", command[0], code, errs)
		}
	}
}
