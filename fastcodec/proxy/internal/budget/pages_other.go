//go:build !linux

package budget

// releasePages leaves a dropped buffer to the garbage collector.
func releasePages([]byte) {}
