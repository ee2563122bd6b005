package main

import (
	"bytes"
	"fmt"
	"html"
	"math"
	"strings"
)

// chart draws the ratios of the jobs as an SVG image. The bars start at 1 on a logarithmic axis,
// so a job that is slower points to the left.
func (r *results) chart() []byte {
	const width, top, jobHeight, left, right = 840, 64, 26, 380, 740
	jobs := r.of("Job")
	lowest, highest := 1.0, 10.0
	for _, x := range jobs {
		lowest, highest = min(lowest, shown(x.ratio)), max(highest, shown(x.ratio))
	}
	at := func(ratio float64) float64 {
		return left + (right-left)*math.Log(ratio/lowest)/math.Log(highest/lowest)
	}
	bottom := top + len(jobs)*jobHeight
	var w bytes.Buffer
	fmt.Fprintf(&w, `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" role="img" font-family="sans-serif" font-size="13" fill="#1f2328">
<title>The ratio of each job</title>
<rect width="100%%" height="100%%" rx="6" fill="#fff"/>
<text x="16" y="26" fill="#59636e">Time of kmsg divided by time of kafkawire, on a logarithmic scale. Above 1, kafkawire is faster.</text>
`, width, bottom+12)
	for tick := 1.0; tick <= highest; tick *= 10 {
		fmt.Fprintf(&w, `<path d="M%.1[1]f %[2]dV%[3]d" stroke="#d1d9e0"/><text x="%.1[1]f" y="%[4]d" text-anchor="middle" fill="#59636e">%[5]v</text>`+"\n", at(tick), top-4, bottom, top-10, tick)
	}
	for i, x := range jobs {
		y := top + i*jobHeight
		from, to := at(min(shown(x.ratio), 1)), at(max(shown(x.ratio), 1))
		fmt.Fprintf(&w, `<text x="16" y="%d">%s</text>`, y+15, html.EscapeString(x.title()))
		fmt.Fprintf(&w, `<rect x="%.1f" y="%d" width="%.1f" height="16" fill="#0969da"/>`, from, y+2, to-from)
		fmt.Fprintf(&w, `<text x="%.1f" y="%d">%s</text>`+"\n", to+6, y+15, strings.ReplaceAll(marked(x.ratio), "*", ""))
	}
	w.WriteString("</svg>\n")
	return w.Bytes()
}
