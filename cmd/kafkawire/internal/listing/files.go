package listing

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/input"
	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/show"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/inspect/identify"
	"github.com/kafkawire/kafkawire/internal/unsafeio/pages"
)

// kindOf returns what a broker keeps in a file with this name, or "". Brokers add suffixes such as
// .deleted or .swap.
func kindOf(name string) string {
	name = filepath.Base(name)
	parts := strings.Split(name, ".")
	const digits = 20 // of the base offset
	if len(parts) > 1 && len(parts[0])-len(strings.TrimLeft(parts[0], "0123456789")) == digits {
		name = "." + parts[1]
	}
	switch name {
	case ".log", ".checkpoint", "bootstrap.checkpoint":
		if slices.Contains([]string{"log", "checkpoint", "deleted", "swap", "cleaned", "part", "gz"}, parts[len(parts)-1]) {
			return segmentKind
		}
	case ".index":
		return "an offset index"
	case ".timeindex":
		return "a time index"
	case ".txnindex":
		return "an index of aborted transactions"
	case ".snapshot":
		return "a snapshot of the producers' state"
	case "leader-epoch-checkpoint", "partition.metadata", "quorum-state", "meta.properties", ".lock", ".kafka_cleanshutdown",
		"cleaner-offset-checkpoint", "log-start-offset-checkpoint", "recovery-point-offset-checkpoint", "replication-offset-checkpoint":
		return "state of the broker"
	}
	return ""
}

const segmentKind = "a segment"

// Files returns the files to read. A folder stands for the segments in and below it, in the order
// of their offsets. A line says what each skipped file is.
func (l *Lister) Files(names []string) (files []string) {
	for _, name := range names {
		info, err := os.Stat(name)
		switch kind := kindOf(name); {
		case err == nil && info.IsDir():
			files = append(files, l.folder(name)...)
		case err == nil && kind != "" && kind != segmentKind:
			l.heading("%s: %s, skipped", show.Printable(name), kind)
		default:
			files = append(files, name)
		}
	}
	return files
}

func (l *Lister) folder(dir string) (segments []string) {
	// With the separator, dir can be a symbolic link.
	_ = filepath.WalkDir(dir+string(filepath.Separator), func(name string, entry fs.DirEntry, err error) error {
		switch kind := kindOf(name); {
		case err != nil:
			l.Problem(err)
		case entry.IsDir():
		case kind == segmentKind:
			segments = append(segments, name)
		default:
			l.heading("%s: %s, skipped", show.Printable(name), cmp.Or(kind, "not named like a segment"))
		}
		return nil
	})
	if segments == nil {
		l.Problem(fmt.Errorf("%s: no log segments, such as 00000000000000000000.log, in this folder", dir))
	}
	return segments
}

// internalTopic returns the internal topic that a segment belongs to, or nil.
func internalTopic(name string) *layout.Topic {
	if strings.Contains(filepath.Base(name), ".checkpoint") {
		return layout.InternalTopic("__cluster_metadata")
	}
	path, err := filepath.Abs(name)
	if err != nil {
		return nil
	}
	topic, _, _ := strings.Cut(filepath.Base(filepath.Dir(path)), "-")
	return layout.InternalTopic(topic)
}

// isSegment reports whether binary data that begins with front has batches, and not frames.
func isSegment(name string, front []byte) bool {
	// A segment begins with an offset. Its upper half is seldom as large as the size of a frame.
	const smallestFrame = 6
	if kindOf(name) == segmentKind || len(front) < fastcodec.SizePrefix || binary.BigEndian.Uint32(front) < smallestFrame {
		return true
	}
	b, err := records.ParseBatch(front)
	return err == nil && b.CheckCRC() == nil || isHeader(front) && !isFrames(front)
}

// isFrames reports whether data begins with a frame whose fields take up all of it.
func isFrames(data []byte) bool {
	payload, _, _, _ := fastcodec.Split(data)
	r := identify.Reader{Known: identify.Known{Key: fastcodec.NoAPI, Version: fastcodec.NoVersion}}
	return slices.ContainsFunc(r.Read(payload, len(payload)), func(x identify.Reading) bool { return x.Whole })
}

// Mapped lists a segment of any size in place, and tells progress of the bytes done. It returns
// false if the file is something else, which is for Read.
func (l *Lister) Mapped(name string, progress func(bytes int)) (done bool, err error) {
	before, err := os.Stat(name)
	if name == "-" || err != nil || !before.Mode().IsRegular() || before.Size() < fastcodec.SizePrefix {
		return false, nil
	}
	data, release, err := pages.Map(name)
	if err != nil {
		return false, nil
	}
	// Brokers truncate segments. What is gone then reads as zeros in the last page, and faults after it.
	shrank := func() bool {
		now, err := os.Stat(name)
		return err == nil && os.SameFile(before, now) && now.Size() < int64(len(data))
	}
	problem := l.Problem
	l.Problem = func(err error) {
		if !shrank() {
			problem(err)
		}
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		p := recover()
		if shrank() {
			done, err = true, fmt.Errorf("%s: the file shrank while it was read", name)
		} else if _, fault := p.(interface{ Addr() uintptr }); fault {
			done, err = true, fmt.Errorf("%s: the file shrank and grew again while it was read, or its disk failed", name)
		} else if p != nil {
			panic(p)
		}
		l.Problem, l.progress, err = problem, nil, cmp.Or(err, release())
	}()
	if input.IsGzip(data) || !isSegment(name, data) {
		return false, nil
	}
	l.progress = progress
	l.field(origin{file: show.Printable(name), segment: true, internal: cmp.Or(l.Topic, internalTopic(name))}, show.Printable(name), data, 0, false)
	return true, nil
}
