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

// otherSide returns the lines of rounds without those of kafkawire.
func otherSide(rounds string) (text string) {
	for line := range strings.Lines(rounds) {
		if !strings.Contains(line, kafkawire) {
			text += line
		}
	}
	return text
}

// bothKmsgs returns rounds against plain and tuned kmsg, which allocates less.
func bothKmsgs(name string, plain, tuned float64) string {
	return strings.ReplaceAll(rounds(name, plain), "kmsg", "plain_kmsg") +
		strings.NewReplacer("kmsg", "tuned_kmsg", "75 allocs", "10 allocs").Replace(otherSide(rounds(name, tuned)))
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
		rounds("Read/input=a_frame", 7)+strings.ReplaceAll(otherSide(rounds("Read/input=a_frame", 5)), "kmsg", "reused_kmsg")+
		rounds("NewValues/input=an_answer", 1)+
		bothKmsgs("Answer/input=Fetch,_structs", 3, 0.8)+bothKmsgs("Answer/input=Fetch,_generated_writer", 4, 2)+
		bothKmsgs("Request/input=Heartbeat,_structs", 3, 0.7)+bothKmsgs("Request/input=Heartbeat,_generated_writer", 4, 0.9)+
		rounds("New/input=a_win", 3)+rounds("Records/input=a", 2)+strings.ReplaceAll(otherSide(rounds("Records/input=a", 1.3)), "kmsg", "scalar")+
		rounds("Records/input=read_lz4", 4)+
		strings.ReplaceAll(rounds("UvarintAppend/input=1B", 0.7)+rounds("UvarintAppend/input=2B", 1.5), "record", "varint")+
		strings.NewReplacer("0 allocs/op", "14 p99-ms 20 resident-MiB", "75 allocs/op", "7 p99-ms 10 resident-MiB").Replace(rounds("Broker/input=held,_TLS,_Produce", 0.015)+rounds("Broker/input=held,_TLS,_Fetch", 2)))
	text := string(r.markdown())
	last := 0
	for _, c := range [][2]string{
		{"## Messages", "| a frame | 10.0 ns/record | 7.0 | 5.0 | 0 vs 7.50 |"},
		{"## Messages", "| an answer | 10.0 ns/record | tie | 0 vs 7.50 |"},
		{"## Messages", "| Write: a loss | 10.0 ns/record | *0.50* | 0 vs 7.50 |"},
		{"## Messages", "| New: a win | 10.0 ns/record | 3.0 |"},
		{"## Varints", "| UvarintAppend | 1.5 (10.0 ns) |"},
		{"## Whole jobs", "| Fetch | 3.0 / *0.80* (10.0 ns) | 4.0 / 2.0 (10.0 ns) | 7.50 / 1 |"},
		{"## Whole jobs", "| Heartbeat | 3.0 / *0.70* (10.0 ns) | 4.0 / *0.90* (10.0 ns) | 7.50 / 1 |"},
		{"## Whole jobs", "| Read a log segment | 10.0 ns/record | 10 | 0 vs 7.50 |"},
		{"## Whole jobs", "| Job: new | 10.0 ns/record | *0.10* | 0 vs 7.50 |"},
		{"## Records", "| a | 10.0 ns/record | 2.0; scalar: 1.3 |"},
		{"## Compressed batches", "| Records: read, compared with kmsg |  |  |  | 4.0 |  |"},
		{"## The proxy", "| held, TLS | 20 vs 10 | *0.015* (10.0 ns) | 14.0 vs 7.0 | 2.0 (10.0 ns) | 14.0 vs 7.0 |\n"},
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
	if got := strings.Join(chart.Texts, "|"); !strings.HasSuffix(got, "|1|10|Read a log segment|10|Job: new|0.10") {
		t.Errorf("texts in the chart: %s", got)
	}
}

func TestRootBenchmarksKeepTheirNames(t *testing.T) {
	round := func(ns int) string {
		return fmt.Sprintf("BenchmarkParseLengths/length=1B-2 5 %d ns/op 9 MB/s 0 B/op 0 allocs/op\n", ns) +
			fmt.Sprintf("BenchmarkEncodeGenerated-2 %d %[1]d ns/op 9 MB/s 8 B/op 1 allocs/op\n", 10*ns)
	}
	r := parsed(t, string(merge([]byte(round(99)), []byte(round(30)+round(10)+round(20)))))
	want := "| benchmark | ns/op | allocs/op |\n|---|--:|--:|\n" +
		"| BenchmarkParseLengths/length=1B | 20.0 | 0 |\n| BenchmarkEncodeGenerated | 200 | 1 |"
	if before, _, _ := strings.Cut(string(r.markdown()), want); strings.Contains(before, "|") {
		t.Errorf("the page's first table isn't\n%s\nThe rows are\n%s", want, r.rootTable())
	}
}

func TestParallelBenchmarksHaveATableOfTheirOwn(t *testing.T) {
	const round = "BenchmarkParseMessage-2 5 7 ns/op 0 allocs/op\n" +
		"BenchmarkAnswerParallel 5 300 ns/op 0 allocs/op\nBenchmarkAnswerParallel-2 5 200 ns/op 1 allocs/op\n"
	const want = "| benchmark | ns/op on one core | on two | speedup | allocs/op |\n|---|--:|--:|--:|--:|\n" +
		"| BenchmarkAnswerParallel | 300 | 200 | 1.5 | 1 |\n\n"
	r := parsed(t, strings.Repeat(round, 6))
	if !strings.Contains(string(r.markdown()), want) || strings.Contains(r.rootTable(), "Parallel") {
		t.Errorf("the tables are\n%s\n\n%s", r.rootTable(), r.coresTable())
	}
}

func TestMeasuringAPartKeepsTheOtherResultsAndTheirOrigin(t *testing.T) {
	part := func(work, input, commit string) string {
		return rounds(work+"/input="+input, 2) + note{originTopic + work, commit + "; one machine"}.String()
	}
	kept := part("Broker", "a", "old") + part("Write", "a", "old") + "# Build: grows by 5 KB\n"
	fresh := part("Job", "b", "new")
	got := string(merge([]byte(part("Job", "a", "old")+kept), []byte(fresh)))
	if want := fresh + kept; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	const want = "Job: measured at new; one machine.\n\nBroker, Write: measured at old; one machine."
	if text := parsed(t, got).origins(); text != want {
		t.Error(text)
	}
	if text := parsed(t, kept).origins(); text != "All figures were measured at old; one machine." {
		t.Error(text)
	}
}

func TestPoliciesHaveATableOfTheirOwn(t *testing.T) {
	const round = "BenchmarkPolicies/Fetch-5000x0/Prefix-2 5 420 ns/op 0 allocs/op\n" +
		"BenchmarkPolicies/Fetch-5000x0/Permit-2 5 531000 ns/op 0 allocs/op\n"
	const want = "| idle request, in µs | `Prefix` | `Permit` |\n|---|--:|--:|\n| Fetch of 5000 topics | 0.42 | 530 |\n\n"
	before, proxy, _ := strings.Cut(string(parsed(t, round).markdown()), "## The proxy")
	if !strings.Contains(proxy, want) || strings.Contains(before, "Policies") {
		t.Errorf("want only\n%sin\n%s%s", want, before, proxy)
	}
}

func TestWideSpreadIsMeasuredAgainAndReported(t *testing.T) {
	r := parsed(t, rounds("Job/input=a_b", 2)+rounds("Job/input=a_b", 4)+rounds("Write/input=c", 2))
	if got := fmt.Sprint(r.unsettled()); got != "[BenchmarkJob(Compared)?$/^input=(a_b)]" || !strings.Contains(r.spreads(), "1 of 2 ratios, in Job:") {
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

// varying returns a round for each ratio.
func varying(name, peer string, ratios ...float64) (text string) {
	for _, ratio := range ratios {
		text += fmt.Sprintf("Benchmark%s/codec=kafkawire 1 1000 ns/op\n", name)
		text += fmt.Sprintf("Benchmark%s/codec=%s 1 %v ns/op\n", name, peer, 1000*ratio)
	}
	return text
}

func TestRatioIsATieOrHasTwoDigits(t *testing.T) {
	// The interval of six rounds goes from the lowest to the highest.
	for _, c := range []struct {
		ratios         []float64
		page, terminal string
	}{
		{[]float64{0.99, 1.5, 1.5, 1.5, 1.5, 1.5}, "tie", "tie"},
		{[]float64{0.5, 0.5, 0.5, 0.5, 0.5, 1}, "tie", "tie"},
		{[]float64{1.01, 1.5, 1.5, 1.5, 1.5, 1.5}, "≈1.5", "1.5 ±33%"},
		{[]float64{0.9, 0.9, 0.9, 0.9, 0.9, 0.99}, "*0.90*", "0.90 ±10%"},
		{slices.Repeat([]float64{9.96}, 6), "10", "10 ±0%"},
		{slices.Repeat([]float64{207}, 6), "210", "210 ±0%"},
		{slices.Repeat([]float64{0.0494}, 6), "*0.049*", "0.049 ±0%"},
		{slices.Repeat([]float64{0.0996}, 6), "*0.10*", "0.10 ±0%"},
		{[]float64{6.37}, "≈6.4", "6.4"}, // too few rounds for an interval
	} {
		ratio := parsed(t, varying("Write/input=a", "kmsg", c.ratios...)).rows[0].ratio
		if marked(ratio) != c.page || withSpread(ratio) != c.terminal {
			t.Errorf("%v: got %q and %q, want %q and %q", c.ratios, marked(ratio), withSpread(ratio), c.page, c.terminal)
		}
	}
}

func TestBatchesAreSummedUpByCodecWithEveryLoss(t *testing.T) {
	text := varying("Batches/input=lz4,_Avro,_1_KB,_build", "Java", 0.2, 0.2, 0.2, 0.2, 0.2, 1.1) // a tie, so no loss
	for _, c := range []struct {
		input, peer string
		ratio       float64
	}{
		{"lz4,_JSON,_1_KB,_build", "Java", 2}, {"lz4,_JSON,_16_KB,_build", "Java", 0.5}, {"lz4,_JSON,_16_KB,_edit", "Java", 0.7},
		{"lz4,_Avro,_1_MB,_build", "Java", 0.9}, {"lz4,_JSON,_1_MB,_build", "franz-go", 3},
		{"none,_Avro,_1-3_records,_build", "Java", 4}, {"gzip,_JSON,_1_MB,_read", "Java", 1}, {"gzip,_Avro,_1_MB,_read", "Java", 5},
	} {
		text += strings.ReplaceAll(rounds("Batches/input="+c.input, c.ratio), "kmsg", c.peer)
	}
	for input, size := range map[string]int{"base64,_1_KB": 108, "base64,_16_KB": 104, "hex,_1_KB": 103, "JSON,_1_KB": 97} {
		text += fmt.Sprintf("BenchmarkSizes/input=zstd,_%s,_build/codec=kafkawire 1 %d B/batch\n", input, size)
		text += fmt.Sprintf("BenchmarkSizes/input=zstd,_%s,_build/codec=Java 1 100 B/batch\n", input)
	}
	const want = `| codec | none | gzip | snappy | lz4 | zstd |
|---|--:|--:|--:|--:|--:|
| Java: read |  | tie to 5.0 |  |  |  |
| Java: build | 4.0 |  |  | *0.50* to 2.0 |  |
| Java: edit |  |  |  | *0.70* |  |
| **slower than Java** |  |  |  | JSON, 16 KB: *0.50*<br>Avro, 1 MB: *0.90* |  |
| franz-go: build |  |  |  | 3.0 |  |
| **slower than franz-go** |  |  |  |  |  |
| our size over Java's |  |  |  |  | 0.97 to 1.08 |
| **over 3% larger** |  |  |  |  | base64: *1.08* |`
	if got := parsed(t, text).batchTable(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestServersHaveATableWithAColumnEach(t *testing.T) {
	metrics := strings.NewReplacer("ns/record 0", "cpu-ns/request 9000 idle-B 0", "ns/record 75", "cpu-ns/request 70000 idle-B 75")
	page := string(parsed(t, metrics.Replace(rounds("Server/input=a", 2)+rounds("Server/input=b", 0.5))).markdown())
	const want = `| kafkawire | kmsg |
|---|--:|--:|
| a | 10.0 ns | 2.0 (7.5) |
| b | 10.0 ns | *0.50* (7.5) |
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
	if want := "| a | 10.0 ns (4.0) | 2.0 (30.0) |\n\n"; !strings.Contains(servers, want) || strings.Contains(page, "Heap: a") {
		t.Errorf("want only %q in\n%s", want, servers)
	}
	if want := "| b | 10.0 ns | *0.50* (7.5) |\n\n"; !strings.Contains(relays, want) || strings.Contains(page, "Relay: b") {
		t.Errorf("want only %q in\n%s", want, relays)
	}
}

func TestHandlersHaveATableWithEveryRow(t *testing.T) {
	page := string(parsed(t, rounds("Handler/input=a", 2)+rounds("Handler/input=b", 0.5)+rounds("Handler/input=c", 0.25)).markdown())
	_, section, _ := strings.Cut(page, "### Reading and changing requests")
	for _, want := range []string{"| a | 10.0 ns/record | 2.0 ", "| b | 10.0 ns/record | *0.50* ", "| c | 10.0 ns/record | *0.25* "} {
		if !strings.Contains(section, want) || strings.Contains(page, "Handler: a") {
			t.Errorf("want only %q in\n%s", want, section)
		}
	}
}

func TestServersShowTheLatencyOfTunedKmsgInTheLastColumn(t *testing.T) {
	const text = `BenchmarkServer/input=a/codec=kafkawire 1 5 ns/request 1.5 p99-ms
BenchmarkServer/input=a/codec=tuned_kmsg 1 10 ns/request 2.5 p99-ms
BenchmarkServer/input=a/codec=kmsg 1 20 ns/request 9.5 p99-ms
`
	if got, want := parsed(t, text).serverTable(), "| ≈4.0 | 1.5 vs 2.5 |\n"; !strings.Contains(got, want) {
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

func TestAllocationsPerItemKeepTheirFraction(t *testing.T) {
	const text = `BenchmarkJob/input=a/codec=kafkawire 1 5 ns/op 5 ns/frame 0 allocs/item 0 allocs/op
BenchmarkJob/input=a/codec=kmsg 1 9 ns/op 9 ns/frame 4.76 allocs/item 4 allocs/op
`
	if got, want := parsed(t, text).rows[0].allocations, "0 vs 4.76 per frame"; got != want {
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

func TestRareAllocationsDoNotLookLikeNone(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 0.0002: "<0.001", 0.002: "0.002", 4: "4"} {
		if got := count(v); got != want {
			t.Errorf("count(%v) = %q, want %q", v, got, want)
		}
	}
}
