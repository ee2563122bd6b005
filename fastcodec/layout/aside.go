package layout

// An aside has the output for a tagged field until that is known not to be at its default.
// Removing the output from the caller's buffer would leave bytes after the result.
type aside struct {
	outer []byte // the caller's buffer, while a field is open
	buf   []byte
	depth int // of open fields; nested ones share buf
}

// enter returns the buffer for a field that follows dst.
func (a *aside) enter(dst []byte) []byte {
	a.depth++
	if a.depth > 1 {
		return dst
	}
	a.outer = dst
	return a.buf[:0]
}

// leave takes the buffer from enter, and returns the one for what follows the field.
func (a *aside) leave(field []byte) []byte {
	a.depth--
	if a.depth > 0 {
		return field
	}
	dst := append(a.outer, field...)
	a.outer, a.buf = nil, field
	return dst
}
