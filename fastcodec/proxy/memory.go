// What a program can learn of the memory for large frames.

package proxy

import "time"

// MemoryStats describes the memory for large frames, which [Limits].Held bounds.
type MemoryStats struct {
	// Held is the size of the buffers that hold frames, and Spare that of the buffers
	// that are kept for reuse, in bytes.
	Held, Spare int
	// Waiting is the number of frames that wait for memory.
	Waiting int
	// Waited is the total time of all waits that have ended.
	Waited time.Duration
	// LongWaits counts the waits that reached a second, or a tenth of Limits.Idle if
	// that is less.
	LongWaits uint64
	// Evicted counts the connections that were closed because others needed their memory.
	Evicted uint64
}

// Memory returns the current state of the memory for large frames.
func (p *Proxy) Memory() MemoryStats {
	stats, _ := p.memory.Stats()
	return MemoryStats(stats)
}

// Memory returns the current state of the memory for large frames.
func (s *Server) Memory() MemoryStats { return s.proxy.Memory() }

// Held returns the memory that frames take which are held as a whole, in bytes. It is part
// of Limits.Held.
func (s *Server) Held() int { return s.Memory().Held }
