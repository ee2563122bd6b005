package main

// The statements of a generated function. Adjacent values of fixed size share one test for room.

import "fmt"

type body struct {
	out        *output
	statements code
	stores     code   // into the window w, for which no room has been made yet
	size       int    // of that window
	single     string // replaces the stores if size is 1
	hasWindow  bool
}

// line adds a statement after the pending stores.
func (b *body) line(format string, args ...any) {
	b.flush()
	b.statements.line(format, args...)
}

func (b *body) flush() {
	if b.size == 1 {
		b.statements.line("%s", b.single)
	} else if b.size > 1 {
		b.statements.line("b, w = kwExtend(b, %d)", b.size)
		b.statements.WriteString(b.stores.String())
		b.hasWindow = true
	}
	b.stores.Reset()
	b.size = 0
}

// text returns all statements.
func (b *body) text() string {
	b.flush()
	if b.hasWindow {
		return "var w []byte\n" + b.statements.String()
	}
	return b.statements.String()
}

func (b *body) failIf(condition string) {
	b.line("if %s {\nreturn nil\n}", condition)
}

// call appends by a function that may fail.
func (b *body) call(function, arguments string) {
	b.failIf(fmt.Sprintf("b = %s(b, %s); b == nil", function, arguments))
}

// take returns the next bytes of the window.
func (b *body) take(size int) string {
	b.size += size
	return fmt.Sprintf("w[%d:%d]", b.size-size, b.size)
}

// store appends an unsigned number.
func (b *body) store(size int, x, comment string) {
	if size > 1 {
		b.stores.line("%s.BigEndian.PutUint%d(%s, %s) %s", b.out.binary, 8*size, b.take(size), x, comment)
		return
	}
	b.stores.line("w[%d] = %s %s", b.size, x, comment)
	b.single = fmt.Sprintf("b = append(b, %s) %s", x, comment)
	b.size++
}

// number appends an integer of any type.
func (b *body) number(size int, x string) {
	unsigned := fmt.Sprint("uint", 8*size)
	if size == 1 {
		unsigned = "byte"
	}
	b.store(size, unsigned+"("+x+")", "")
}

func (b *body) constant(size int, n int64, comment string) {
	text := fmt.Sprint(n)
	if n < 0 {
		unused := 64 - 8*size
		text = fmt.Sprintf("%#x", uint64(n)<<unused>>unused)
	}
	b.store(size, text, "// "+comment)
}
