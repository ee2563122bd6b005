package main

import (
	"bytes"
	"fmt"
	"html"

	"golang.org/x/perf/benchmath"
)

// chart draws the times of the jobs as an SVG image. Each job has its own scale.
func (r *results) chart() []byte {
	const width, top, jobHeight, left, longest = 720, 48, 74, 96, 450
	jobs := r.of("Job")
	var w bytes.Buffer
	fmt.Fprintf(&w, `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" role="img" font-family="sans-serif" font-size="13" fill="#1f2328">
<title>Time per job with kafkawire and with kmsg</title>
<rect width="100%%" height="100%%" rx="6" fill="#fff"/>
<text x="16" y="28" fill="#59636e">Time per job; shorter is better. Each job has its own scale.</text>
`, width, top+len(jobs)*jobHeight)
	for i, x := range jobs {
		y := top + i*jobHeight
		fmt.Fprintf(&w, `<text x="16" y="%d" font-weight="bold">%s</text>`+"\n", y+12, html.EscapeString(x.title()))
		bar := func(y int, codec, color string, s benchmath.Summary) {
			length := longest * s.Center / max(x.ours.Center, x.theirs.Center)
			fmt.Fprintf(&w, `<text x="16" y="%d">%s</text>`, y+13, html.EscapeString(codec))
			fmt.Fprintf(&w, `<rect x="%d" y="%d" width="%.1f" height="16" fill="%s"/>`, left, y, length, color)
			fmt.Fprintf(&w, `<text x="%.1f" y="%d">%s</text>`+"\n", left+length+6, y+13, html.EscapeString(x.cost(s)))
		}
		bar(y+20, kafkawire, "#0969da", x.ours)
		bar(y+40, x.peer, "#afb8c1", x.theirs)
	}
	w.WriteString("</svg>\n")
	return w.Bytes()
}
