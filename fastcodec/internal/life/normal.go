//go:build !kafkawiredebug

package life

// Debug reports whether uses after release are found.
const Debug = false

// Mark ties a message to the bytes that it was parsed from. It has no size, except as the
// last field of a struct, where Go pads it.
type Mark struct{}

// Of returns the mark of the buffer that b lies in.
func Of(b []byte) Mark { return Mark{} }

// Check panics if the buffer was released.
func (Mark) Check() {}

// Begin says that buf is in use, up to its capacity.
func Begin(buf []byte) {}

// End says that buf is released.
func End(buf []byte) {
	if raceDetector {
		overwrite(buf)
	}
}

// Retire says that the holder of a buffer was released, and is never used again.
func Retire[T any](holder *T) {}

// Marks ties a struct to the buffers that it borrows from.
type Marks struct{}

// Add adds the buffer that b lies in.
func (*Marks) Add(b []byte) {}

// Check panics if one of the buffers was released.
func (*Marks) Check() {}

// CheckRecords panics if End has overwritten the records.
func CheckRecords(records []byte) {}
