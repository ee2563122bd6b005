// Random regular expressions. They are built from their parts, so the model needn't parse them.

package rewrite

import (
	"cmp"
	"math/rand/v2"
	"regexp"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// pattern is a regular expression, and what a prefix does to it.
type pattern struct {
	text     string
	confined string // text, with anchors that match after a prefix
	anchored bool   // it has ^ or \A
	boundary bool   // it has \b or \B
	refused  bool   // it is malformed, or has an anchor after other text or in a repeated group
}

// after returns the expression that the broker gets.
func (p *pattern) after(prefix string) string {
	return regexp.QuoteMeta(prefix) + "(?:" + p.confined + ")"
}

func (p *pattern) add(text string) {
	p.text += text
	p.confined += text
}

var (
	operands = []string{
		"a", "b-", ".", "$", `\.`, `\^`, `\(`, `\)`, `\\`, `\[`, `\|`, `\d`, `\p{^L}`, `\P{^L}`, `\Q^)\E`, `\Q(\E`,
		"[a-z]", "[^a]", "[)^]", "[](]", "[^])]", `[\])]`, `[\\]`, "[[:alpha:])]", "[[:^digit:]^]", "[-[:word:](]", "[[]",
	}
	malformedEnds = []string{")", ")|(a", "(", "(?", "(?i", `\`, "[", "[]", "[^]", `[a\]`, "[[:a]", "[+-[:alpha:]]"}
)

func randomPattern(r *rand.Rand) pattern {
	p := randomAlternatives(r, 3, true)
	switch r.IntN(16) {
	case 0, 1:
		p.add(testenv.Pick(r, malformedEnds...))
		p.refused = true
	case 2:
		p.add(testenv.Pick(r, `\Q`, `\Qa)`, `\Q\`))
		p.confined += `\E`
	case 3:
		longest := sometimes(r, 0.1, fastcodec.MaxString-len(p.confined)-r.IntN(10))
		p.add(strings.Repeat("a", cmp.Or(longest, r.IntN(600))))
	}
	return p
}

// randomAlternatives returns the inside of a group. atStart says that no text precedes the group.
func randomAlternatives(r *rand.Rand, depth int, atStart bool) (p pattern) {
	for i := range testenv.Pick(r, 1, 1, 2) {
		if i > 0 {
			p.add("|")
		}
		first := atStart
		if r.IntN(3) == 0 && (first || r.IntN(4) == 0) {
			p.addAnchor(r, first)
		}
		for range r.IntN(3) {
			p.addOperand(r, depth, first)
			first = false
		}
		if r.IntN(16) == 0 {
			p.addAnchor(r, first)
		}
	}
	return p
}

// randomFlags sometimes returns text that is no operand.
func randomFlags(r *rand.Rand) string { return sometimes(r, 0.15, testenv.Pick(r, "(?i)", `\Q\E`)) }

func (p *pattern) addAnchor(r *rand.Rand, atStart bool) {
	p.add(randomFlags(r))
	anchor := testenv.Pick(r, "^", `\A`)
	p.text += anchor
	p.confined += "(?:" + anchor + "{0})"
	p.anchored = true
	p.refused = p.refused || !atStart
}

func (p *pattern) addOperand(r *rand.Rand, depth int, atStart bool) {
	repeat := sometimes(r, 0.4, testenv.Pick(r, "?", "*", "+", "{2}", "*?"))
	switch n := r.IntN(10); {
	case n < 4 && depth > 0:
		inner := randomAlternatives(r, depth-1, atStart)
		p.add(testenv.Pick(r, "(", "(?:", "(?i:", "(?P<n>"))
		p.text += inner.text + ")"
		p.confined += inner.confined + ")"
		p.anchored = p.anchored || inner.anchored
		p.boundary = p.boundary || inner.boundary
		p.refused = p.refused || inner.refused || inner.anchored && repeat != "" && repeat != "?"
	case n == 4:
		p.add(testenv.Pick(r, `\b`, `\B`))
		p.boundary = true
	default:
		p.add(testenv.Pick(r, operands...))
	}
	p.add(randomFlags(r) + repeat)
}
