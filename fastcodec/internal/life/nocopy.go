package life

// NoCopy makes go vet report copies of the struct that has it. It is for structs whose copy would
// release or reuse the same memory as the original. It has no size, unless it is the last field.
type NoCopy struct{}

// Lock is what vet looks for.
func (*NoCopy) Lock() {}

// Unlock is what vet looks for.
func (*NoCopy) Unlock() {}
