package listing

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/show"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// logSegment finds lost data that shows only if a segment is compared with the other files in its
// folder. Kafka repairs none of it after a clean shutdown.
type logSegment struct {
	name      string
	info      os.FileInfo // from before it was read
	base      int64       // the offset in its name
	metadata  bool        // it belongs to the metadata log, which is never compacted
	maybeCopy bool        // it was named, and its folder has no state of a quorum
}

// newLogSegment returns nil for a file that isn't part of a log, such as a .cleaned or .deleted one.
// inFolder says that it was found in a folder; topic is then that of its log, or nil.
func newLogSegment(name string, inFolder bool, topic *layout.Topic) *logSegment {
	base, ok := offsetIn(name, segmentName)
	if !ok {
		return nil
	}
	info, err := os.Stat(name)
	if err != nil {
		return nil
	}
	metadataLog, hasState := layout.InternalTopic(metadataTopic), exists(filepath.Join(filepath.Dir(name), "quorum-state"))
	metadata := hasState || internalTopic(name) == metadataLog || inFolder && topic == metadataLog
	return &logSegment{name: name, info: info, base: base, metadata: metadata, maybeCopy: !inFolder && !hasState}
}

// ending describes the end of a segment.
type ending struct {
	next    int64 // the offset after the last batch, or 0 if there is none
	left    int   // bytes after that batch
	zeros   bool  // all of them are 0
	damaged bool  // the last batch was reported as damaged, so next is unknown
}

// checkStart returns an error if the metadata log begins with s, and no snapshot has what came
// before. A controller refuses to start then.
func (s *logSegment) checkStart() error {
	if s == nil || !s.metadata || s.base == 0 {
		return nil
	}
	log := readLog(filepath.Dir(s.name))
	switch {
	case len(log.segments) == 0 || log.segments[0] != s.base:
		return nil
	case s.maybeCopy && len(log.segments) == 1 && len(log.snapshots) == 0: // one segment, copied to be read
		return nil
	case len(log.snapshots) == 0:
		return fmt.Errorf("the metadata log begins at offset %d, and its folder has no snapshot of the records before", s.base)
	case slices.Max(log.snapshots) < s.base:
		return fmt.Errorf("the metadata log begins at offset %d, but its latest snapshot ends before offset %d", s.base, slices.Max(log.snapshots))
	}
	return nil
}

// checkEnd returns an error if s has lost its end. Only the newest segment may be incomplete.
func (s *logSegment) checkEnd(e ending) error {
	if s == nil || e.damaged && (e.left == 0 || e.zeros) {
		return nil
	}
	next, indexed := max(e.next, s.base), s.lastIndexed()
	if e.left == 0 && indexed < next && !s.metadata {
		return nil
	}
	// A broker completes a segment before it creates the next one. So if s is still the file that was
	// read, after a later segment was seen, then nothing was yet to be written.
	log := readLog(filepath.Dir(s.name))
	i := slices.IndexFunc(log.segments, func(base int64) bool { return base > s.base })
	if i < 0 || s.changed() {
		return nil
	}
	switch following := log.segments[i]; {
	case e.left > 0 && !e.zeros:
		return fmt.Errorf("the segment is cut: it ends within a batch, after %s of it, and the next segment begins at offset %d", show.Count(e.left, "byte"), following)
	case next >= following:
	case e.left > 0:
		return fmt.Errorf("the segment is cut: it ends with %s of zeros at offset %d, and the next segment begins at offset %d", show.Count(e.left, "byte"), next, following)
	case indexed >= next:
		return fmt.Errorf("the segment is cut: it ends before offset %d, but its index has offset %d", next, indexed)
	case s.metadata && !slices.Contains(log.snapshots, following): // a follower begins anew at a snapshot that it has fetched
		return missingMetadata(next, following)
	}
	return nil
}

// missingMetadata returns the error for a gap that ends before the offset end.
func missingMetadata(first, end int64) error {
	return fmt.Errorf("offsets %d to %d are missing from the metadata log", first, end-1)
}

// changed reports whether s has been written to, replaced or removed since before it was read.
func (s *logSegment) changed() bool {
	now, err := os.Stat(s.name)
	return err != nil || !os.SameFile(s.info, now) || now.Size() != s.info.Size() || !now.ModTime().Equal(s.info.ModTime())
}

// lastIndexed returns the highest offset that the indexes of s point to, or -1.
func (s *logSegment) lastIndexed() int64 {
	last := int64(-1)
	for _, index := range []struct {
		suffix         string
		size, atOffset int // of an entry, and of its offset relative to the base
	}{{".index", 8, 0}, {".timeindex", 12, 8}} {
		name := filepath.Join(filepath.Dir(s.name), filepath.Base(s.name)[:offsetDigits]+index.suffix)
		if entry := lastEntry(name, index.size); !isZero(entry) { // an index is preallocated
			last = max(last, s.base+int64(binary.BigEndian.Uint32(entry[index.atOffset:])))
		}
	}
	return last
}

// lastEntry returns the last entry of an index, or nil. A log needs no indexes, so errors don't count.
func lastEntry(name string, size int) []byte {
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() || info.Size()%int64(size) != 0 {
		return nil
	}
	f, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer f.Close()
	entry := make([]byte, size)
	if _, err := f.ReadAt(entry, info.Size()-int64(size)); err != nil {
		return nil
	}
	return entry
}

// logFiles has the offsets in the names of the files that make up a log, in rising order.
type logFiles struct{ segments, snapshots []int64 }

// readLog returns the files in a folder. Reading a folder can miss files that are renamed or
// created meanwhile, so it reads until two results agree.
func readLog(dir string) logFiles {
	log := readLogOnce(dir)
	retryWhileChanging(dir, func() bool {
		before := log
		log = readLogOnce(dir)
		return slices.Equal(log.segments, before.segments) && slices.Equal(log.snapshots, before.snapshots)
	})
	return log
}

func readLogOnce(dir string) (log logFiles) {
	entries, _ := os.ReadDir(dir) // one may be allowed to read a file, but not its folder
	for _, entry := range entries {
		if base, ok := offsetIn(entry.Name(), segmentName); ok {
			log.segments = append(log.segments, base)
		}
		if end, ok := offsetIn(entry.Name(), snapshotName); ok {
			log.snapshots = append(log.snapshots, end)
		}
	}
	return log
}
