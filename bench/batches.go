package main

import (
	"fmt"
	"strings"
)

// A batchRow has the parts of an input of Batches and Sizes, such as "lz4, JSON, 16 KB, build".
type batchRow struct{ codec, payload, size, job string }

func splitBatchRow(input string) batchRow {
	parts := append(strings.Split(input, ", "), "", "", "")
	return batchRow{parts[0], parts[1], parts[2], parts[3]}
}

// batchTables returns the ratios of Batches: of uncompressed ones, of those with a few records,
// and of compressed ones.
func (r *results) batchTables() (plain, small, compressed string) {
	var uncompressed, byCount, byCodec table
	bySize := func(b batchRow) *table {
		if b.codec == "none" {
			return &uncompressed
		}
		return &byCodec
	}
	for _, peer := range []string{"Java", "franz-go"} {
		for _, x := range r.of("Batches") {
			if x.peer != peer {
				continue
			}
			b := splitBatchRow(x.input)
			if strings.HasSuffix(b.size, "records") {
				byCount.set(b.name(), "time per batch", strings.TrimSuffix(x.time(), "/batch"))
				byCount.set(b.name(), peer, marked(x.ratio))
			} else {
				bySize(b).set(b.name(), peer+", "+b.size, marked(x.ratio))
			}
		}
	}
	for _, x := range r.of("Batches") {
		if b := splitBatchRow(x.input); b.size == "16 KB" {
			bySize(b).set(b.name(), "time, 16 KB", strings.TrimSuffix(x.time(), "/batch"))
		}
	}
	return uncompressed.text("batches"), byCount.text("1 to 3 records"), byCodec.text("batches")
}

func (b batchRow) name() string {
	return strings.Replace(b.codec, "none", "uncompressed", 1) + " " + b.payload + ": " + b.job
}

// sizeTable returns the sizes of the batches that kafkawire builds, divided by those of Java.
// A cell has a figure for each size of batch.
func (r *results) sizeTable() string {
	var t table
	for _, x := range r.sizes {
		b := splitBatchRow(x.input)
		if x.peer != "Java" || b.job != "build" {
			continue
		}
		share := 1 / x.ratio.Center
		cell := fmt.Sprintf("%.2f", share)
		if share >= 1.035 { // more than 3% after rounding
			cell = "*" + cell + "*"
		}
		if before := t.cells[[2]string{b.payload, b.codec}]; before != "" {
			cell = before + " / " + cell
		}
		t.set(b.payload, b.codec, cell)
	}
	return t.text("our size over Java's")
}
