package budget

import (
	"os"

	"golang.org/x/sys/unix"
)

// releasePages gives the pages of a dropped buffer back to the system now. The garbage
// collector may not run for minutes in a program that allocates nothing.
func releasePages(b []byte) {
	// This fails, and does no harm, unless b begins at a page.
	unix.Madvise(b[:cap(b)&-os.Getpagesize()], unix.MADV_DONTNEED)
}
