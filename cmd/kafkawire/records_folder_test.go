package main

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

func TestPartitionFolderListsSegmentsAndNamesTheRest(t *testing.T) {
	for _, args := range [][]string{{"testdata/orders-0"}, glob(t, "testdata/orders-0/*")} {
		out := succeed(t, "", append([]string{"records"}, args...)...)
		for _, want := range []string{".index: an offset index", ".timeindex: a time index", "30 batches, 30 records, 11180 bytes, left over 0, broken 0"} {
			if !strings.Contains(out, want) {
				t.Errorf("%s: no %q", args, want)
			}
		}
	}
	if out := succeed(t, "", "records", segmentsDir); !strings.Contains(out, "key=OffsetCommitKey") || !strings.Contains(out, "README.md: not named like a segment") {
		t.Errorf("the folder above partitions: %.500s", out)
	}
	if code, _, stderr := kafkawire("", "records", t.TempDir()); code != 1 || !strings.Contains(stderr, "no log segments") {
		t.Errorf("an empty folder: exit %d, %s", code, stderr)
	}
}

func TestTimestampsFarApartAreListed(t *testing.T) {
	if out := succeed(t, "", "records", "testdata/pass-timestamps-far-apart.log"); !strings.Contains(out, " time=1970-") || !strings.Contains(out, " time=2026-") {
		t.Error(out)
	}
}

// No checksum covers the length and the base offset.
func TestFlippedBitInLengthOrOffsetCostsOneBatch(t *testing.T) {
	data := segmentBytes(t)
	ends := batchEnds(data)
	for _, c := range []struct{ at, size int }{{8, 4}, {ends[0], 12}, {ends[14] + 8, 4}, {ends[28] + 8, 4}} {
		for bit := range 8 * c.size {
			damaged := bytes.Clone(data)
			damaged[c.at+bit/8] ^= 1 << (bit % 8)
			code, out, stderr := kafkawire(string(damaged), "records", "-batches", "-")
			if code != 1 || strings.Count(out, "crc=right") < 29 || !strings.HasSuffix(out, "left over 0, broken 1\n") {
				t.Fatalf("bit %d from byte %d: exit %d, %s%s", bit, c.at, code, stderr, out[len(out)-80:])
			}
		}
	}
}

func TestOverwrittenBlockHidesNoLaterBatch(t *testing.T) {
	data := segmentBytes(t)
	ends := batchEnds(data)
	name := filepath.Join(t.TempDir(), "00000000000000000000.log")
	for _, filler := range []string{"\x00", "\xff", "{text", "\x01"} {
		for from, intact := range map[int]int{0: 27, ends[0]: 28, ends[0] + 100: 28} {
			damaged := bytes.Clone(data)
			copy(damaged[from:ends[1]+30], strings.Repeat(filler, len(data)))
			if err := os.WriteFile(name, damaged, 0o644); err != nil {
				t.Fatal(err)
			}
			old := time.Now().Add(-time.Minute) // or the command waits for a broker to finish the batch
			succeeds(t, os.Chtimes(name, old, old))
			if code, out, stderr := kafkawire("", "records", "-batches", name); code != 1 || strings.Count(out, "crc=right") != intact {
				t.Errorf("%q from %d: exit %d, %s%s", filler, from, code, stderr, out)
			}
		}
	}
}

func TestDamagedLengthIsFoundWhenOffsetsRepeat(t *testing.T) {
	batch := oneBatch(t, 1, nil, []byte("value"))
	data := bytes.Repeat(batch, 4)
	data[len(batch)+9] = 1
	if code, out, _ := kafkawire(string(data), "records", "-"); code != 1 || !strings.Contains(out, "records: 3 batches") {
		t.Errorf("exit %d, %s", code, out)
	}
}

func TestDamageInFirstAndLastBatchIsReported(t *testing.T) {
	const segment = "00000000000000000000.log"
	data := segmentBytes(t)
	last := batchEnds(data)[28]
	for _, c := range []struct {
		name, file string
		at         int
		with       string
		zeros      int
	}{
		{"first offset too high", segment, 7, "\x01", 0},
		{"first offset negative", segment, 0, "\x80", 0},
		{"last offset too low", segment, last + 6, "\x00", 0},
		{"last offset too high", segment, last + 2, "\x01", 0},
		{"last length, before preallocated space", segment, last + 9, "\x01", 500},
		{"first header of a renamed file", "copy.log", 0, "some text over the header", 0},
	} {
		damaged, file := slices.Concat(data, make([]byte, c.zeros)), filepath.Join(t.TempDir(), c.file)
		copy(damaged[c.at:], c.with)
		if err := os.WriteFile(file, damaged, 0o644); err != nil {
			t.Fatal(err)
		}
		if code, out, stderr := kafkawire("", "records", "-batches", file); code != 1 || strings.Count(out, "crc=right") < 29 || !strings.HasSuffix(out, "broken 1\n") {
			t.Errorf("%s: exit %d, %s", c.name, code, stderr)
		}
	}
}

func TestJoinedSegmentsAreNotDamage(t *testing.T) {
	file := filepath.Join(t.TempDir(), "00000000000000000000.log")
	if err := os.WriteFile(file, bytes.Repeat(segmentBytes(t), 3), 0o644); err != nil {
		t.Fatal(err)
	}
	succeed(t, "", "records", "-count", file)
}

func TestTornBatchWithABatchInItsValueIsNotDamage(t *testing.T) {
	data := segmentBytes(t)
	var b records.Builder
	b.Begin(records.NewBatchHeader())
	b.Append(0, nil, data)
	outer, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	if out := succeed(t, string(data)+string(outer[:9000]), "records", "-count", "-"); !strings.HasSuffix(out, "left over 9000, broken 0\n") {
		t.Error(out)
	}
}

// truncater is a writer that cuts a file.
type truncater struct {
	name string
	size int64
}

func (w truncater) Write(p []byte) (int, error) { return len(p), os.Truncate(w.name, w.size) }

func TestSegmentThatShrinksIsOneError(t *testing.T) {
	data := bytes.Repeat(segmentBytes(t), 10)
	for _, size := range []int{0, 14013, 100_000, len(data) - 10} {
		name := written(t, data)
		var stderr strings.Builder
		code := run([]string{"records", name}, nil, truncater{name, int64(size)}, &stderr)
		if code != 1 || strings.Count(stderr.String(), "\n") != 1 || !strings.Contains(stderr.String(), "shrank") {
			t.Errorf("cut to %d: exit %d, %s", size, code, &stderr)
		}
	}
}

func TestStrictRefusesCompressionThatKafkaCannotRead(t *testing.T) {
	var b records.Builder
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(records.LZ4)
	b.Begin(h)
	b.Append(0, nil, []byte("value"))
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	batch = slices.Insert(batch, records.BatchHeaderSize, 0x50, 0x2a, 0x4d, 0x18, 0, 0, 0, 0) // a skippable frame
	binary.BigEndian.PutUint32(batch[8:], uint32(len(batch)-12))
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
	if out := succeed(t, hex.EncodeToString(batch), "records", "-"); !strings.Contains(out, `value="value"`) {
		t.Error(out)
	}
	if code, out, _ := kafkawire(string(batch), "records", "-strict", "-"); code != 1 || !strings.HasSuffix(out, "broken 1\n") {
		t.Errorf("exit %d, %s", code, out)
	}
}

func TestRemoteLogMetadataFolderShowsMessages(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "__remote_log_metadata-7")
	m, err := layout.Named("RemotePartitionDeleteMetadataRecord", 0)
	if err != nil {
		t.Fatal(err)
	}
	segment := oneBatch(t, 1, nil, m.AppendSmallest([]byte{1, 2, 0}))
	if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, "00000000000000000000.log"), segment, 0o644)); err != nil {
		t.Fatal(err)
	}
	if out := succeed(t, "", "records", dir); !strings.Contains(out, `value=RemotePartitionDeleteMetadataRecord v0 {"topicIdPartition":`) {
		t.Error(out)
	}
}

// symlink makes a symbolic link, or skips the test.
func symlink(t *testing.T, target, name string) {
	t.Helper()
	if err := os.Symlink(target, name); err != nil {
		t.Skip("this system refuses symbolic links: ", err) // Windows wants a privilege
	}
	if _, err := os.Lstat(name); err != nil {
		t.Skip("this system reports success, but makes no symbolic link: ", err) // Wine does that
	}
}

func TestLinkedPartitionsAreErrorsUnlessNamed(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"logs/orders-0", "disk/orders-1"} {
		succeeds(t, os.MkdirAll(dir, 0o755))
		succeeds(t, os.WriteFile(filepath.Join(dir, logName(0)), oneBatch(t, 1, nil, []byte("value")), 0o644))
	}
	symlink(t, "../disk/orders-1", "logs/orders-1")
	symlink(t, "../unmounted/orders-2", "logs/orders-2")
	symlink(t, "../disk", "logs/other")
	symlink(t, "orders-0/"+logName(0), "logs/file")
	want := ""
	for _, name := range []string{"orders-1", "orders-2", "other"} {
		want += "kafkawire: " + filepath.Join("logs", name) + ": a symbolic link, skipped unless you also give it as an argument\n"
	}
	for _, args := range []string{"logs", "-count logs", "-json logs"} {
		code, out, stderr := kafkawire("", strings.Fields("records "+args)...)
		if code != 1 || stderr != want || strings.Contains(out, "orders-1") {
			t.Errorf("%s: exit %d, %s%s", args, code, stderr, out)
		}
	}
	if out := succeed(t, "", "records", "logs/orders-1"); !strings.Contains(out, "records: 1 batch") {
		t.Errorf("the link as an argument: %s", out)
	}
	succeeds(t, os.Remove("logs/orders-2"))
	succeeds(t, os.Remove("logs/other"))
	for _, name := range []string{"logs/orders-1", "./logs/orders-1/", "disk/orders-1"} {
		if out := succeed(t, "", "records", "logs", name); !strings.Contains(out, "records: 2 batches") {
			t.Errorf("with %s: %s", name, out)
		}
	}
}

func TestLeftoverCopiesCountOnlyIfNamed(t *testing.T) {
	t.Chdir(t.TempDir())
	const id = ".0123456789abcdef0123456789abcdef"
	segment := filepath.Join("logs", "t-0", logName(0))
	copies := []string{segment + ".deleted", segment + ".cleaned", segment + ".swap"}
	for _, suffix := range []string{"-delete", "-future", "-stray"} {
		copies = append(copies, filepath.Join("logs", "t-0"+id+suffix, logName(0)))
	}
	for _, name := range append(copies, segment) {
		succeeds(t, os.MkdirAll(filepath.Dir(name), 0o755))
		succeeds(t, os.WriteFile(name, oneBatch(t, 1, nil, []byte("value")), 0o644))
	}
	wantOne := func(name string) (out string) {
		t.Helper()
		if out = succeed(t, "", "records", name); !strings.Contains(out, " 1 records") {
			t.Errorf("%s: %s", name, out)
		}
		return out
	}
	if out := wantOne("logs"); strings.Count(out, "skipped unless you name it") != len(copies) {
		t.Errorf("not all copies are named:\n%s", out)
	}
	for _, name := range copies {
		wantOne(name)
		wantOne(filepath.Dir(name))
	}
	succeeds(t, os.Remove(segment))
	wantOne("logs") // after a crash, only the .swap file has the record
}
