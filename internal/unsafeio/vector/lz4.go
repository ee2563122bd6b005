package vector

// LZ4Table is the working memory of CompressLZ4: per hash of four bytes, their latest position.
type LZ4Table [1 << 13]uint16

// LZ4Room returns the room that CompressLZ4 needs to compress n bytes. It covers a block that
// doesn't shrink, and what the kernel writes in excess.
func LZ4Room(n int) int { return n + n/255 + 64 }

// maxLZ4Block is the longest input, since the table's positions have 16 bits. It also bounds the
// time in assembly, in which the goroutine can't be preempted, to about 0.2 ms.
const maxLZ4Block = 64 << 10
