package main

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// rounds returns six rounds in which the machine gets slower, and kmsg takes ratio times as long.
func rounds(name string, ratio float64) (text string) {
	for _, ns := range []float64{10, 10, 10, 10, 10, 15} {
		text += fmt.Sprintf("Benchmark%s/codec=kafkawire-2 5 999 ns/op %v ns/record 0 allocs/op 10 items/op\n", name, ns)
		text += fmt.Sprintf("Benchmark%s/codec=kmsg-2 5 999 ns/op %v ns/record 75 allocs/op\n", name, ratio*ns)
	}
	return text
}

func parsed(t *testing.T, text string) *results {
	t.Helper()
	r, err := parseResults([]byte(text), false)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestIncompleteResultsAreAnError(t *testing.T) {
	for _, last := range []string{"BenchmarkJob/input=audit/codec=kafkawire-2 5 10 ns/op\n", "BenchmarkJob/input=audit/codec=kmsg-2 panic: oops\n"} {
		if _, err := parseResults([]byte(rounds("Job/input=audit", 2)+last), false); err == nil {
			t.Errorf("no error for %q", last)
		}
	}
}

func TestReportHasEachRowOnceInItsSection(t *testing.T) {
	r := parsed(t, rounds("Job/input=segment", 10)+rounds("Job/input=new", 0.1)+rounds("Write/input=a_loss", 0.5)+
		rounds("New/input=a_win", 3)+rounds("Records/input=a", 2)+rounds("Records/input=read_lz4", 4)+
		strings.ReplaceAll(rounds("UvarintAppend/input=1B", 1.5), "record", "varint")+
		strings.NewReplacer("0 allocs/op", "14 p99-ms 20 resident-MiB", "75 allocs/op", "7 p99-ms 10 resident-MiB").Replace(rounds("Broker/input=held", 0.015)))
	text := string(r.markdown())
	last := 0
	for _, c := range [][2]string{
		{"## Varints", "| UvarintAppend | 10.0 ns | 1.50 ±0% |"},
		{"## Messages", "| Write: a loss | 10.0 ns/record | *0.50* ±0% |"},
		{"## Messages", "| New: a win | 10.0 ns/record | 3.00 ±0% |"},
		{"## Whole jobs", "| Read a log segment | 10.0 ±0% | 0 vs 7.50 per record |"},
		{"## Whole jobs", "| Job: new | *0.10* ±0% | 0 vs 7.50 per record |"},
		{"## Records", "| Records: a | 10.0 ns/record | 2.00 ±0% |"},
		{"## Compressed batches", "| Records: read lz4 | 10.0 ns/record | 4.00 ±0% |"},
		{"## The proxy", "| held | 10.0 ns/record | *0.015* ±0% | 20 vs 10 | 14.0 vs 7.0 |\n"},
	} {
		heading, want := c[0], c[1]
		before, section, _ := strings.Cut(text, heading)
		if section, _, _ = strings.Cut(section, "\n## "); !strings.Contains(section, want) || strings.Count(text, want) != 1 || len(before) < last {
			t.Errorf("want %q once, after the rows above, in %s%s", want, heading, section)
		}
		last = len(before)
	}
	var chart struct {
		Texts []string `xml:"text"`
		Rects []struct {
			X     string `xml:"x,attr"`
			Width string `xml:"width,attr"`
		} `xml:"rect"`
	}
	if err := xml.Unmarshal(r.chart(), &chart); err != nil || fmt.Sprint(chart.Rects) != "[{ 100%} {560.0 180.0} {380.0 180.0}]" {
		t.Errorf("bars in the chart: %v, %v", chart.Rects, err)
	}
	if got := strings.Join(chart.Texts, "|"); !strings.HasSuffix(got, "|1|10|Read a log segment|10.0 ±0%|Job: new|0.10 ±0%") {
		t.Errorf("texts in the chart: %s", got)
	}
}

func TestMeasuringAPartKeepsTheOtherResultsAndTheirOrigin(t *testing.T) {
	part := func(work, input, commit string) string {
		return rounds(work+"/input="+input, 2) + note{originTopic + work, commit}.String()
	}
	kept := part("Broker", "a", "old") + part("Write", "a", "old") + "# Build: grows by 5 KB\n"
	fresh := part("Job", "b", "new")
	got := string(merge([]byte(part("Job", "a", "old")+kept), []byte(fresh)))
	if want := fresh + kept; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if table := parsed(t, got).origins(); !strings.HasSuffix(table, "|\n| Job | new |\n| Broker, Write | old |") {
		t.Error(table)
	}
}

func TestWideSpreadIsMeasuredAgainAndReported(t *testing.T) {
	r := parsed(t, rounds("Job/input=a_b", 2)+rounds("Job/input=a_b", 4)+rounds("Write/input=c", 2))
	if got := fmt.Sprint(r.unsettled()); got != "[BenchmarkJob$/^input=(a_b)]" || !bytes.Contains(r.markdown(), []byte("1 of 2 ratios, in Job:")) {
		t.Errorf("measures %s again, and reports: %s", got, r.spreads())
	}
}

func TestCommittedReportIsMadeFromCommittedResults(t *testing.T) {
	read := func(name string) []byte {
		text, err := os.ReadFile(filepath.Join("..", name))
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	r := parsed(t, string(read(resultsFile)))
	if !bytes.Equal(r.markdown(), read(reportFile)) || !bytes.Equal(r.chart(), read(chartFile)) {
		t.Error("out of date: run go run -C bench . -write -stored")
	}
	for _, work := range worksIn(string(read(resultsFile))) {
		if !slices.ContainsFunc(r.notes, func(n note) bool { return n.topic == originTopic+work }) {
			t.Errorf("the page doesn't say where %s was measured", work)
		}
	}
}

func TestBatchesHaveTablesOfRatiosAndOfSizes(t *testing.T) {
	text := ""
	for _, c := range []struct {
		input, peer string
		ratio       float64
	}{
		{"lz4,_JSON,_1_KB,_build", "Java", 2}, {"lz4,_JSON,_16_KB,_build", "Java", 0.5},
		{"lz4,_JSON,_1_MB,_build", "franz-go", 3}, {"none,_Avro,_1-3_records,_build", "Java", 4},
		{"none,_JSON,_1_MB,_read", "Java", 5},
	} {
		text += strings.NewReplacer("kmsg", c.peer, "ns/record", "ns/batch").Replace(rounds("Batches/input="+c.input, c.ratio))
	}
	for i, size := range []string{"1_KB", "16_KB"} {
		text += fmt.Sprintf("BenchmarkSizes/input=zstd,_base64,_%s,_build/codec=kafkawire 1 %d B/batch\n", size, 103+i)
		text += fmt.Sprintf("BenchmarkSizes/input=zstd,_base64,_%s,_build/codec=Java 1 100 B/batch\n", size)
	}
	page := string(parsed(t, text).markdown())
	for _, want := range []string{
		"| batches | Java, 1 KB | Java, 16 KB | franz-go, 1 MB | time, 16 KB |",
		"| lz4 JSON: build | 2.00 ±0% | *0.50* ±0% | 3.00 ±0% | 10.0 ns |",
		"| uncompressed Avro: build | 10.0 ns | 4.00 ±0% |",
		"| batches | Java, 1 MB |\n|---|--:|\n| uncompressed JSON: read | 5.00 ±0% |\n\n",
		"| base64 | 1.03 / *1.04* |",
		"All ratios are within",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

func TestServersHaveATableWithAColumnEach(t *testing.T) {
	metrics := strings.NewReplacer("ns/record 0", "cpu-ns/request 9000 idle-B 0", "ns/record 75", "cpu-ns/request 70000 idle-B 75")
	page := string(parsed(t, metrics.Replace(rounds("Server/input=a", 2)+rounds("Server/input=b", 0.5))).markdown())
	const want = `| kafkawire | kmsg |
|---|--:|--:|
| a | 10.0 ns (0.0) | 2.00 ±0% (7.5) |
| b | 10.0 ns (0.0) | *0.50* ±0% (7.5) |
| memory of an idle connection | 9.00 KB | 70.0 KB |
`
	if !strings.Contains(page, want) || strings.Contains(page, "Server: a") {
		t.Errorf("want only\n%sin\n%s", want, page)
	}
}

func TestHeapsAndRelaysHaveTablesOfTheirOwn(t *testing.T) {
	latencies := strings.NewReplacer("ns/record 0", "cpu-ns/request 4 p99-ms 0", "ns/record 75", "cpu-ns/request 30 p99-ms 75")
	page := string(parsed(t, latencies.Replace(rounds("Heap/input=a", 2)+rounds("Relay/input=b", 0.5))).markdown())
	servers, relays, _ := strings.Cut(page, "## Whole relays")
	if want := "| a | 10.0 ns (4.0) | 2.00 ±0% (30.0) |\n\n"; !strings.Contains(servers, want) || strings.Contains(page, "Heap: a") {
		t.Errorf("want only %q in\n%s", want, servers)
	}
	if want := "| b | 10.0 ns (0.0) | *0.50* ±0% (7.5) |\n\n"; !strings.Contains(relays, want) || strings.Contains(page, "Relay: b") {
		t.Errorf("want only %q in\n%s", want, relays)
	}
}

func TestServersShowTheLatencyOfTunedKmsgInTheLastColumn(t *testing.T) {
	const text = `BenchmarkServer/input=a/codec=kafkawire 1 5 ns/request 1.5 p99-ms
BenchmarkServer/input=a/codec=tuned_kmsg 1 10 ns/request 2.5 p99-ms
BenchmarkServer/input=a/codec=kmsg 1 20 ns/request 9.5 p99-ms
`
	if got, want := parsed(t, text).serverTable(), "| 4.00 (0.0) | 1.5 vs 2.5 |\n"; !strings.Contains(got, want) {
		t.Errorf("want %q in\n%s", want, got)
	}
}

func TestAllocationsAreDividedByTheItemsOfTheirOwnSideAndRound(t *testing.T) {
	const text = `BenchmarkServer/input=a/codec=kafkawire 1 5 ns/request 10 allocs/op 10 items/op
BenchmarkServer/input=a/codec=kmsg 1 5 ns/request 60 allocs/op 20 items/op
BenchmarkServer/input=a/codec=kafkawire 1 5 ns/request 40 allocs/op 40 items/op
BenchmarkServer/input=a/codec=kmsg 1 5 ns/request 15 allocs/op 5 items/op
`
	if got, want := parsed(t, text).rows[0].allocations, "1 vs 3 per request"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnotherCheckoutJoinsTheRowsThatBothHave(t *testing.T) {
	ours := rounds("Job/input=both", 2) + rounds("Job/input=new", 2)
	theirs := strings.ReplaceAll(rounds("Job/input=both", 7)+rounds("Job/input=old", 7), " 10 ns/record 0", " 30 ns/record 0")
	c := checkout{name: "abc1234"}
	var got []string
	for _, x := range parsed(t, ours+c.pair(ours, theirs)).rows {
		got = append(got, fmt.Sprint(x.input, " ", x.peer, " ", x.ratio.Center))
	}
	if want := "[both kmsg 2 new kmsg 2 both abc1234 3]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
