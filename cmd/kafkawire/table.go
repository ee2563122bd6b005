package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"
)

// table is text in aligned columns.
type table struct {
	right  []bool // by column: aligned to the right
	rows   [][]string
	totals bool // the last row has a line above it
}

// newTable returns a table with the given columns. Those that end in ">" are aligned to the
// right.
func newTable(heads ...string) *table {
	t := &table{}
	for i, h := range heads {
		name, right := strings.CutSuffix(h, ">")
		heads[i], t.right = name, append(t.right, right)
	}
	t.rows = [][]string{heads}
	return t
}

func (t *table) add(cells ...string) { t.rows = append(t.rows, cells) }

// omit empties the columns with the given heads, so that write leaves them out.
func (t *table) omit(heads ...string) {
	for _, head := range heads {
		c := slices.Index(t.rows[0], head)
		for _, row := range t.rows {
			row[c] = ""
		}
	}
}

// write prints the table without its empty columns.
func (t *table) write(w io.Writer) {
	width := make([]int, len(t.right))
	used := make([]bool, len(t.right))
	for i, row := range t.rows {
		for c, cell := range row {
			width[c] = max(width[c], utf8.RuneCountInString(cell))
			used[c] = used[c] || i > 0 && cell != ""
		}
	}
	for i, row := range t.rows {
		if i == 1 || t.totals && i == len(t.rows)-1 {
			t.line(w, width, used, nil)
		}
		t.line(w, width, used, row)
	}
}

// line writes a row, or a line if row is nil.
func (t *table) line(w io.Writer, width []int, used []bool, row []string) {
	var out strings.Builder
	for c := range width {
		if !used[c] {
			continue
		}
		if out.Len() > 0 {
			out.WriteString("  ")
		}
		switch {
		case row == nil:
			out.WriteString(strings.Repeat("-", width[c]))
		case t.right[c]:
			fmt.Fprintf(&out, "%*s", width[c], row[c])
		default:
			fmt.Fprintf(&out, "%-*s", width[c], row[c])
		}
	}
	fmt.Fprintln(w, strings.TrimRight(out.String(), " "))
}
