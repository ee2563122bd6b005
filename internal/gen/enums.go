package main

import "github.com/kafkawire/kafkawire/internal/schema"

// enums returns the text of fastcodec/enums_gen.go. The constants are untyped, because the
// fields that take them are plain integers.
func enums() string {
	g := &writer{}
	for _, e := range schema.Enums {
		g.comment("These are " + e.About + ".")
		g.p("const (")
		for _, v := range e.Values {
			g.p("%s = %d", constantName(e.Name, v.Name), v.Number)
		}
		g.p(")\n")
	}
	return g.String()
}
