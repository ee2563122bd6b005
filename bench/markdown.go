package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/perf/benchmath"
)

// reportText is BENCHMARKS.md without its figures. Nothing in it may depend on them.
//
//go:embed report.tmpl
var reportText string

var jobTitles = map[string]string{
	"Job: audit":   "Audit recorded traffic",
	"Job: hide":    "Hide the addresses in Metadata, 1,000 partitions",
	"Job: find":    "Find a leader in Metadata, 120 partitions",
	"Job: produce": "Build batches and their Produce requests",
	"Job: segment": "Read a log segment",

	"Job: split":        "Split a Produce request by leader",
	"Job: merge":        "Merge three Produce responses",
	"Job: change":       "Change fields of a Fetch request",
	"Job: large merge":  "Merge Fetch responses of 1 MB, to a socket",
	"Job: large change": "Change a Produce request of 1 MB, to a socket",
	"Job: serve":        "Serve 1 MB from stored batches, to a socket",
}

func (x row) title() string { return cmp.Or(jobTitles[x.label()], x.label()) }

// of returns the rows of a benchmark.
func (r *results) of(work string) []row {
	return slices.DeleteFunc(slices.Clone(r.rows), func(x row) bool { return x.work != work })
}

// recordWork matches the benchmarks of the section on records.
var recordWork = regexp.MustCompile(`Record|Batch|CRC|Checksum|Stored`)

// markdown returns BENCHMARKS.md. A row appears in at most one table.
func (r *results) markdown() []byte {
	r = r.withoutRepeats()
	var varints, reads, messages, newValues, rewrites, readers, records, jobs, languages table
	for _, x := range r.rows {
		switch {
		case x.unit == "ns/varint":
			if x.work == "UvarintAppend" && x.input == "1B" {
				continue // it measures its loop's address; UvarintAppendAtEightPlaces has that size
			}
			if !slices.ContainsFunc(r.rows, func(y row) bool { return y.subject == x.subject && y.ratio.Center < x.ratio.Center }) {
				name := strings.TrimSuffix(x.work+" by "+x.loop, " by ")
				varints.set(name, x.input, x.ratioAndTime())
			}
		case x.work == "Job":
			jobs.set(x.title(), kafkawire, x.time())
			jobs.set(x.title(), "ratio", marked(x.ratio))
			jobs.set(x.title(), allocationsColumn, x.bothAllocations())
		case x.work == "Read":
			reads.set(x.input, kafkawire, x.time())
			reads.set(x.input, x.peer, marked(x.ratio))
			if x.peer == "reused kmsg" {
				reads.set(x.input, "allocations, ours vs reused", x.bothAllocations())
			}
		case x.work == "NewValues":
			newValues.set(x.input, kafkawire, strings.TrimSuffix(x.time(), "/message"))
			newValues.set(x.input, "plain kmsg", marked(x.ratio))
			newValues.set(x.input, allocationsColumn, x.bothAllocations())
		case x.work == "Languages":
			languages.set(x.input, x.peer, marked(x.ratio))
		case x.work == "Answer", x.work == "Request", x.work == "View", x.work == "Broker", x.work == "Batches", x.work == "Server", x.work == "Heap", x.work == "Relay", x.work == "Handler", x.isCompressedRecords():
		case x.work == "Rewrite":
			rewrites.add(x.input, "plain kmsg", x)
		case x.work == "Reader":
			readers.set(x.input, kafkawire, x.time())
			readers.set(x.input, x.peer, marked(x.ratio))
		case recordWork.MatchString(x.work):
			records.add(strings.TrimPrefix(x.label(), "Records: "), "ratio", x)
		default:
			messages.add(x.label(), "ratio", x)
			messages.set(x.label(), allocationsColumn, x.bothAllocations())
		}
	}
	parts := map[string]string{
		"varints": varints.text("ratio (time)"), "messages": messages.text("benchmark"), "rewrites": rewrites.text("Rewrite"),
		"records": records.text("Records"), "jobs": jobs.text("job"), "languages": languages.text("ratio"), "proxy": r.brokerTables(),
	}
	parts["reads"], parts["newValues"], parts["readers"] = reads.text("Read"), newValues.text("NewValues"), readers.text("Reader")
	parts["answers"], parts["requests"] = r.waysTable("Answer"), r.waysTable("Request")
	parts["views"] = r.waysTable("View")
	parts["batches"] = r.batchTable()
	parts["servers"], parts["heaps"], parts["relays"] = r.serverTable(), r.heapTable(), r.relayTable()
	parts["handlers"] = r.handlerTable()
	parts["root"] = r.rootTable()
	parts["cores"] = r.coresTable()
	parts["policies"] = r.policiesTable()
	parts["origins"] = r.origins()
	for _, n := range r.notes {
		parts[n.topic] += "- " + n.text + "\n"
	}
	return []byte(os.Expand(reportText, func(name string) string { return strings.TrimSpace(cmp.Or(parts[name], r.config[name])) }))
}

// waysTable has a row per API, and a column per way of writing. A cell has the ratios to plain
// and to tuned kmsg. Only kmsg's allocations are shown, since the benchmark fails if kafkawire allocates.
func (r *results) waysTable(work string) string {
	var t table
	plain := map[string]row{}
	allocations := map[string]string{}
	for _, x := range r.of(work) {
		if x.peer == "plain kmsg" { // it is measured before tuned kmsg
			plain[x.input] = x
			continue
		}
		api, way, _ := strings.Cut(x.input, ", ")
		t.set(api, way, marked(plain[x.input].ratio)+" / "+x.ratioAndTime())
		allocations[api] = count(plain[x.input].allocated[1]) + " / " + count(x.allocated[1])
	}
	for _, api := range t.rows {
		t.set(api, "kmsg's allocations", allocations[api])
	}
	return t.text("plain / tuned kmsg (time)")
}

// processTable has a column per server or relay. A cell has its CPU time or ratio, and one more
// figure unless that rounds to 0.
func processTable(rows []row, figure func(row) [2]float64) *table {
	cell := func(first string, second float64) string {
		return strings.TrimSuffix(fmt.Sprintf("%s (%.1f)", first, second), " (0.0)")
	}
	t := new(table)
	for _, x := range rows {
		t.set(x.input, kafkawire, cell(strings.TrimSuffix(x.time(), "/request"), figure(x)[0]))
		t.set(x.input, x.peer, cell(marked(x.ratio), figure(x)[1]))
	}
	return t
}

func allocationsOf(x row) [2]float64 { return x.allocated }

func (r *results) serverTable() string {
	rows := r.of("Server")
	t := processTable(rows, allocationsOf)
	for _, x := range rows {
		const name = "memory of an idle connection"
		t.set(name, kafkawire, number(x.idle[0]/1000)+" KB")
		t.set(name, x.peer, number(x.idle[1]/1000)+" KB")
	}
	for _, x := range rows {
		if x.peer == "tuned kmsg" && x.p99[0] > 0 {
			t.set(x.input, "p99 in ms, ours vs tuned kmsg", fmt.Sprintf("%.1f vs %.1f", x.p99[0], x.p99[1]))
		}
	}
	return t.text("CPU per request (allocations, if any)")
}

func (r *results) heapTable() string {
	return processTable(r.of("Heap"), func(x row) [2]float64 { return x.p99 }).text("CPU per request (p99 in ms)")
}

func (r *results) relayTable() string {
	return processTable(r.of("Relay"), allocationsOf).text("CPU per request (allocations, if any)")
}

func (r *results) handlerTable() string {
	return processTable(r.of("Handler"), allocationsOf).text("CPU per request (allocations, if any)")
}

// brokerTables returns a table for each proxy that kafkawire's is compared with. Each input
// ends with its API, as in "1 MB pass, Fetch", and the APIs of one setup share a row.
func (r *results) brokerTables() string {
	var peers, texts []string
	tables := map[string]*table{}
	for _, x := range r.of("Broker") {
		if tables[x.peer] == nil {
			peers, tables[x.peer] = append(peers, x.peer), new(table)
		}
		t := tables[x.peer]
		at := strings.LastIndex(x.input, ", ")
		setup, api := x.input[:at], x.input[at+len(", "):]
		t.set(setup, "resident MiB", fmt.Sprintf("%.0f vs %.0f", x.resident[0], x.resident[1]))
		t.set(setup, api+": ratio (CPU per request)", x.ratioAndTime())
		t.set(setup, api+": p99 in ms", fmt.Sprintf("%.1f vs %.1f", x.p99[0], x.p99[1]))
	}
	for _, peer := range peers {
		t := tables[peer]
		if peer != "HAProxy" {
			peer = "kafkawire at " + peer
		}
		texts = append(texts, t.text("compared with "+peer))
	}
	return cmp.Or(strings.Join(texts, "\n\n"), noRows)
}

// time returns kafkawire's cost without its spread, which mostly shows how the machine varies.
func (x row) time() string { return strings.TrimSuffix(x.cost(x.ours), spread(x.ours)) }

// ratioAndTime returns a cell such as "1.7 (1.35 ns)".
func (x row) ratioAndTime() string {
	time, _, _ := strings.Cut(x.time(), "/")
	return marked(x.ratio) + " (" + time + ")"
}

// bothAllocations returns a cell such as "0 vs 2.49", for the same item as the row's time.
func (x row) bothAllocations() string {
	counts, _, _ := strings.Cut(x.allocations, " per ")
	return counts
}

// spreads says which ratios have more than maxSpread.
func (r *results) spreads() string {
	var works []string
	for _, x := range r.rows {
		if exceeds(x.ratio, maxSpread) {
			works = append(works, x.work)
		}
	}
	wide := len(works)
	if wide == 0 {
		return fmt.Sprintf("All ratios are within ±%.0f%%.", 100*maxSpread)
	}
	slices.Sort(works)
	return fmt.Sprintf("The spread is above ±%.0f%% for %d of %d ratios, in %s: take those as rough.",
		100*maxSpread, wide, len(r.rows), strings.Join(slices.Compact(works), ", "))
}

// marked formats a ratio for the page. It is in italics if kafkawire is slower, and begins with ≈
// if it has more than maxSpread.
func marked(ratio benchmath.Summary) string {
	if isTie(ratio) {
		return tie
	}
	text := twoDigits(ratio.Center)
	if ratio.Center < 1 {
		text = "*" + text + "*"
	}
	if exceeds(ratio, maxSpread) {
		text = "≈" + text
	}
	return text
}

const (
	allocationsColumn = "allocations"
	noRows            = "None in this run."
)

// A table has its rows and columns in the order in which they were first set.
type table struct {
	rows, columns []string
	cells         map[[2]string]string
}

func (t *table) set(row, column, cell string) {
	if t.cells == nil {
		t.cells = map[[2]string]string{}
	}
	if !slices.Contains(t.rows, row) {
		t.rows = append(t.rows, row)
	}
	if !slices.Contains(t.columns, column) {
		t.columns = append(t.columns, column)
	}
	t.cells[[2]string{row, column}] = cell
}

// add adds a ratio to a cell. It names the other side unless that is kmsg.
func (t *table) add(name, column string, x row) {
	cell := marked(x.ratio)
	if x.peer != "kmsg" {
		cell = x.peer + ": " + cell
	}
	if before := t.cells[[2]string{name, column}]; before != "" {
		cell = before + "; " + cell
	}
	t.set(name, kafkawire, x.time())
	t.set(name, column, cell)
}

// text returns the table in Markdown. corner is the heading of the first column.
func (t *table) text(corner string) string {
	if len(t.rows) == 0 {
		return noRows
	}
	var w strings.Builder
	fmt.Fprintf(&w, "| %s | %s |\n|---|%s", corner, strings.Join(t.columns, " | "), strings.Repeat("--:|", len(t.columns)))
	for _, row := range t.rows {
		fmt.Fprintf(&w, "\n| %s |", row)
		for _, column := range t.columns {
			fmt.Fprintf(&w, " %s |", t.cells[[2]string{row, column}])
		}
	}
	return w.String()
}
