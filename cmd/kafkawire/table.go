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
	right []bool // by column: aligned to the right
	rows  [][]string
	rules []int // rows with a line above them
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

// rule adds a line above the next row.
func (t *table) rule() { t.rules = append(t.rules, len(t.rows)) }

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
	var b strings.Builder
	for i, row := range t.rows {
		if len(t.rules) > 0 && t.rules[0] == i || i == 1 {
			t.line(&b, width, used, nil)
		}
		if len(t.rules) > 0 && t.rules[0] == i {
			t.rules = t.rules[1:]
		}
		t.line(&b, width, used, row)
	}
	io.WriteString(w, b.String())
}

// line writes a row, or a line if row is nil.
func (t *table) line(b *strings.Builder, width []int, used []bool, row []string) {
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
	b.WriteString(strings.TrimRight(out.String(), " ") + "\n")
}
