package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A batchRow has the parts of an input of Batches and Sizes, such as "lz4, JSON, 16 KB, build".
type batchRow struct{ codec, payload, size, job string }

func splitBatchRow(input string) batchRow {
	parts := append(strings.Split(input, ", "), "", "", "")
	return batchRow{parts[0], parts[1], parts[2], parts[3]}
}

var batchCodecs = []string{"none", "gzip", "snappy", "lz4", "zstd"}

// isCompressedRecords reports whether x is a row of Records such as "read lz4".
func (x row) isCompressedRecords() bool {
	_, codec, _ := strings.Cut(x.input, " ")
	return x.work == "Records" && slices.Contains(batchCodecs, codec)
}

// batchTable sums up the batches, with a column for each codec.
func (r *results) batchTable() string {
	t := table{columns: slices.Clone(batchCodecs)}
	set := func(name string, rows []row, peer string, cell func([]row) string) {
		for _, codec := range batchCodecs {
			other := func(x row) bool { return x.peer != peer || splitBatchRow(x.input).codec != codec }
			if own := slices.DeleteFunc(slices.Clone(rows), other); len(own) > 0 {
				t.set(name, codec, cell(own))
			}
		}
	}
	batches := r.of("Batches")
	for _, peer := range []string{"Java", "franz-go"} {
		for _, job := range []string{"read", "build", "edit"} {
			set(peer+": "+job, ofJob(batches, job), peer, ratioRange)
		}
		set("**slower than "+peer+"**", batches, peer, slowerBatches)
	}
	set("our size over Java's", ofJob(r.sizes, "build"), "Java", sizeRange)
	set("**over 3% larger**", ofJob(r.sizes, "build"), "Java", largerBatches)
	for _, x := range r.rows {
		if x.isCompressedRecords() {
			job, codec, _ := strings.Cut(x.input, " ")
			t.set("Records: "+job+", compared with "+x.peer, codec, marked(x.ratio))
		}
	}
	return t.text("codec")
}

func ofJob(rows []row, job string) []row {
	return slices.DeleteFunc(slices.Clone(rows), func(x row) bool { return splitBatchRow(x.input).job != job })
}

// ratioRange returns the lowest and the highest ratio of some rows.
func ratioRange(rows []row) string {
	order := func(a, b row) int { return cmp.Compare(shown(a.ratio), shown(b.ratio)) }
	return span(marked(slices.MinFunc(rows, order).ratio), marked(slices.MaxFunc(rows, order).ratio))
}

func span(lowest, highest string) string {
	if lowest == highest {
		return lowest
	}
	return lowest + " to " + highest
}

// slowerBatches names each payload and size in which kafkawire is slower, with its lowest ratio.
func slowerBatches(rows []row) string {
	var names []string
	lowest := map[string]row{}
	for _, x := range rows {
		if shown(x.ratio) >= 1 {
			continue
		}
		b := splitBatchRow(x.input)
		name := b.payload + ", " + b.size
		before, seen := lowest[name]
		if !seen {
			names = append(names, name)
		}
		if !seen || x.ratio.Center < before.ratio.Center {
			lowest[name] = x
		}
	}
	for i, name := range names {
		names[i] += ": " + marked(lowest[name].ratio)
	}
	return strings.Join(names, "<br>")
}

// share returns the size of kafkawire's batches divided by that of the other side's.
func (x row) share() float64 { return 1 / x.ratio.Center }

func sizeRange(rows []row) string {
	order := func(a, b row) int { return cmp.Compare(a.share(), b.share()) }
	return span(fmt.Sprintf("%.2f", slices.MinFunc(rows, order).share()), fmt.Sprintf("%.2f", slices.MaxFunc(rows, order).share()))
}

// largerBatches names each payload that kafkawire makes over 3% larger, with its largest share.
func largerBatches(rows []row) string {
	var names []string
	largest := map[string]float64{}
	for _, x := range rows {
		if x.share() < 1.035 { // at most 3% after rounding
			continue
		}
		name := splitBatchRow(x.input).payload
		if largest[name] == 0 {
			names = append(names, name)
		}
		largest[name] = max(largest[name], x.share())
	}
	for i, name := range names {
		names[i] += fmt.Sprintf(": *%.2f*", largest[name])
	}
	return strings.Join(names, "<br>")
}
