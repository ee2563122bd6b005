package main

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// The batches of this snapshot have the header and voters, two metadata records, and the footer.
const (
	snapshotName          = "00000000000000000900-0000000004.checkpoint"
	snapshotFile          = "testdata/snapshot/" + snapshotName
	headerEnd, recordsEnd = 272, 397
)

func readSnapshot(t *testing.T) []byte {
	t.Helper()
	data, err := os.ReadFile(snapshotFile)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// recordsIn runs records on a file with the given name and content.
func recordsIn(t *testing.T, dir, name string, data []byte, flags ...string) (code int, out, stderr string) {
	t.Helper()
	if name != "-" {
		name = filepath.Join(dir, name)
		if err := os.WriteFile(name, data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return kafkawire(string(data), append([]string{"records", name}, flags...)...)
}

// Kafka 4.4.0 reads a bootstrap.checkpoint from recordsEnd on.
func TestSnapshotCutAtAnyByteIsJudgedAsByKafka(t *testing.T) {
	whole, dir := readSnapshot(t), t.TempDir()
	for name, sound := range map[string]int{
		snapshotName:           len(whole),
		"bootstrap.checkpoint": recordsEnd,
		"00000000000000000900-0000000004-4711.checkpoint.part": 0,
	} {
		for n := range len(whole) + 1 {
			code, out, stderr := recordsIn(t, dir, name, whole[:n], "-count")
			if broken := n < sound; (code == 1) != broken || strings.Contains(stderr, "snapshot is cut") != broken || strings.HasSuffix(out, "broken 1\n") != broken {
				t.Fatalf("%s of %d bytes: exit %d, %s%s", name, n, code, stderr, out)
			}
		}
	}
}

// Without its name, a snapshot is known by the key of its first record.
func TestSnapshotWithoutItsNameIsCutOnceItsHeaderShows(t *testing.T) {
	const keyEnd = 70
	whole, dir := readSnapshot(t), t.TempDir()
	edited := func(at int, b byte) []byte { return slices.Concat(whole[:at], []byte{b}, whole[at+1:]) }
	for n := range headerEnd {
		for _, name := range []string{"-", "copy"} {
			if code, _, stderr := recordsIn(t, dir, name, whole[:n]); (code == 1) != (n >= keyEnd) || strings.Contains(stderr, "snapshot is cut") != (n >= keyEnd) {
				t.Fatalf("%s of %d bytes: exit %d, %s", name, n, code, stderr)
			}
		}
		for what, data := range map[string]string{
			"a leader change":  string(edited(keyEnd-1, byte(records.ControlLeaderChange))[:n]),
			"a user's record":  string(edited(22, 0)[:n]),
			"a later offset":   string(edited(7, 1)[:n]),
			"a frame's record": produced(t, "any", whole[:n]),
		} {
			if code, _, stderr := kafkawire(data, "records", "-"); code != 0 {
				t.Fatalf("%s of %d bytes: exit %d, %s", what, n, code, stderr)
			}
		}
	}
}

func TestIncompleteSnapshotNamesTheCause(t *testing.T) {
	whole, dir := readSnapshot(t), t.TempDir()
	zeros := func(n int) []byte { return append(bytes.Clone(whole), make([]byte, n)...) }
	for _, c := range []struct {
		name string
		data []byte
		want string
	}{
		{snapshotName, whole[:377], "at 272: the snapshot is cut: it ends within a batch, after 105 bytes of it"},
		{snapshotName, nil, "doesn't end with a footer"},
		{"copy.checkpoint", nil, "doesn't end with a footer"},
		{snapshotName, whole[:recordsEnd], "doesn't end with a footer"},
		{snapshotName, whole[headerEnd:], "doesn't begin with a header"},
		{snapshotName, zeros(100), "100 bytes of zeros"},
		{"copy.checkpoint", slices.Concat(whole, whole[:headerEnd]), "footer"},
		{snapshotName + ".deleted", whole[:100], "within a batch"},
		{snapshotName + ".gz", packed(t, whole[:100]), "within a batch"},
		{snapshotName + ".gz", packed(t, whole), ""},
		{"-", whole[:recordsEnd], "footer"},
		{"-", whole, ""},
		{"-", slices.Concat(whole, whole[headerEnd:recordsEnd]), ""}, // cat of a snapshot and a segment
		{"-", slices.Concat(whole, whole[:recordsEnd]), "footer"},
		{"00000000000000000003.log", whole[headerEnd:450], ""},
		{"bootstrap.checkpoint", whole[headerEnd:recordsEnd], ""},
		{"bootstrap.checkpoint", zeros(17), ""},
		{"bootstrap.checkpoint", zeros(18), "zeros"},
	} {
		code, out, stderr := recordsIn(t, dir, c.name, c.data, "-json")
		if (code == 0) != (c.want == "") || !strings.Contains(stderr, c.want) || strings.Contains(out, `"error"`) != (code == 1) {
			t.Errorf("%s of %d bytes: exit %d, %s, want %q", c.name, len(c.data), code, stderr, c.want)
		}
	}
}

func TestControlRecordsOfKRaftAreMessages(t *testing.T) {
	fetched := produced(t, "any", readSnapshot(t))
	for _, c := range []struct{ command, want string }{
		{"records", `control="snapshot header" key=0x00000003 value=SnapshotHeaderRecord v0 {"version":0,"lastContainedLogTimestamp":1790000000000}`},
		{"records", `value=KRaftVersionRecord v0 {"version":0,"kRaftVersion":1}`},
		{"records", `"endpoints":[{"name":"CONTROLLER","host":"c3.example","port":9093}]`},
		{"records", `value=SnapshotFooterRecord v0 {"version":0}`},
		{"records -json", `"valueMessage":{"name":"VotersRecord","version":0,"body":{"version":0,"voters":[{"voterId":1,`},
		{"explain", `VotersRecord v0`},
		{"explain", `"c2.example"`},
	} {
		if out := succeed(t, fetched, append(strings.Fields(c.command), "-")...); !strings.Contains(out, c.want) {
			t.Errorf("%s: no %s in\n%s", c.command, c.want, out)
		}
	}
}

func TestUnusualControlRecords(t *testing.T) {
	for _, c := range []struct{ key, value, want string }{
		{"00000002", "0000 00000001 02 00000001 00 01 00", `LeaderChangeMessage v0 {"version":0,"leaderId":1,"voters":[{"voterId":1}],"grantingVoters":[]}` + "\n"},
		{"00000002", "0001 00000001 02 00000001 00000000000000000000000000000001 00 01 00", `LeaderChangeMessage v1 {"version":1,"leaderId":1,"voters":[{"voterId":1,"voterDirectoryId":"AAAAAAAAAAAAAAAAAAAAAQ"}]`},
		{"00000004", "0009 00", `SnapshotFooterRecord v0 {"version":9}`},
		{"00000006", "00", `0x00 error="VotersRecord v0: `},
		{"00000001", "0000 00000007", "0x000000000007\n"},
		{"00000007", "000000", "0x000000\n"},
		{"0000ffff", "000000", "0x000000\n"},
	} {
		var b records.Builder
		h := records.NewBatchHeader()
		h.Attributes, h.ProducerID, h.ProducerEpoch = records.ControlBit|records.TransactionalBit, 1, 0
		b.Begin(h)
		b.Append(0, conform.Unhex(c.key), conform.Unhex(strings.ReplaceAll(c.value, " ", "")))
		batch, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		if out := succeed(t, string(batch), "records", "-"); !strings.Contains(out, " value="+c.want) {
			t.Errorf("%s, want %s", out, c.want)
		}
		succeed(t, produced(t, "any", batch), "explain", "-")
	}
}
