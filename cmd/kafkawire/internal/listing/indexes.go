package listing

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/show"
)

// indexes is what the offset index and the time index say about the end of their segment.
type indexes struct {
	last         int64 // the highest offset in their last entries, or -1
	preallocated bool  // one of them ends with unused space
}

// trimmed reports whether a broker has closed the segment, at a roll or a clean shutdown. Until
// then, the entries prove nothing: a follower that truncates its log doesn't erase them.
func (x indexes) trimmed() bool { return x.last >= 0 && !x.preallocated }

func (s *logSegment) readIndexes() indexes {
	x := indexes{last: -1}
	for _, index := range []struct {
		suffix         string
		size, atOffset int // of an entry, and of its offset relative to the base
	}{{".index", 8, 0}, {".timeindex", 12, 8}} {
		name := filepath.Join(filepath.Dir(s.name), filepath.Base(s.name)[:offsetDigits]+index.suffix)
		switch entry := lastEntry(name, index.size); {
		case entry == nil:
		case isZero(entry):
			x.preallocated = true
		default:
			x.last = max(x.last, s.base+int64(binary.BigEndian.Uint32(entry[index.atOffset:])))
		}
	}
	return x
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

// noteFolder notes the folder of a file for ReportMissing, if the file is part of a log.
func (l *Lister) noteFolder(name string) {
	dir, base := filepath.Dir(name), filepath.Base(name)
	if isDeletedFolder(dir) || !SegmentName.MatchString(base) && !indexName.MatchString(base) {
		return
	}
	l.folders = append(l.folders, dir)
}

// ReportMissing reports the segments that are missing beside their indexes, in the folders in which
// [Lister.Files] has found a segment or an index.
func (l *Lister) ReportMissing() {
	slices.Sort(l.folders)
	for _, dir := range slices.Compact(l.folders) {
		// Reading a folder can miss a file that is being renamed, so an index counts only if it stays alone.
		lone := loneIndexes(dir)
		retryWhileChanging(dir, func() bool {
			if len(lone) > 0 {
				still := loneIndexes(dir)
				lone = slices.DeleteFunc(lone, func(index string) bool { return !slices.Contains(still, index) })
			}
			return len(lone) == 0
		})
		sameSegment := func(a, b string) bool { return a[:offsetDigits] == b[:offsetDigits] }
		for _, index := range slices.CompactFunc(lone, sameSegment) {
			o := origin{file: show.Printable(filepath.Join(dir, index[:offsetDigits]+".log")), segment: true}
			l.fault(&o, o.file, 0, fmt.Errorf("the segment is missing, but its index %s is there", index))
		}
	}
}

// loneIndexes returns the sorted names of the indexes in a folder that have lost their segment.
//
// A broker creates a segment before its indexes. To delete one, it appends .deleted to the name of
// the segment, then to those of the indexes, and removes the files later. A crash can stop it anywhere.
// A copy of a folder that is made meanwhile can have only the indexes, and they are then reported too.
func loneIndexes(dir string) (lone []string) {
	entries, _ := os.ReadDir(dir) // one may be allowed to read a file, but not its folder
	has := map[string]bool{}
	for _, entry := range entries {
		has[entry.Name()] = true
	}
	for _, entry := range entries {
		name := entry.Name()
		if strings.HasSuffix(name, ".log.swap") {
			break // a compacted segment is replacing the following ones
		}
		if !indexName.MatchString(name) {
			continue
		}
		segment := name[:offsetDigits] + ".log"
		// If the index has a deleted namesake too, both are left from an earlier compaction.
		deleting := has[segment+".deleted"] && !has[name+".deleted"]
		if !has[segment] && !has[segment+".gz"] && !has[segment+".swap"] && !deleting {
			lone = append(lone, name)
		}
	}
	return lone
}
