package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/show"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// endless repeats its text for ever.
type endless struct {
	text string
	at   int
}

func (r *endless) Read(p []byte) (int, error) {
	for n := range p {
		p[n] = r.text[r.at]
		r.at = (r.at + 1) % len(r.text)
	}
	return len(p), nil
}

// zipped returns r as a gzip'd stream.
func zipped(r io.Reader) io.Reader {
	out, in := io.Pipe()
	go func() {
		z, _ := gzip.NewWriterLevel(in, gzip.BestSpeed)
		io.Copy(z, r) // until the command stops reading
	}()
	return out
}

// limited runs a command and fails the test if it allocates more than a number of MiB, or
// doesn't end with a short error.
func limited(t *testing.T, most int, stdin io.Reader, want string, args ...string) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	var stderr bytes.Buffer
	code := run(args, stdin, io.Discard, &stderr)
	runtime.ReadMemStats(&after)
	if c, ok := stdin.(io.Closer); ok {
		c.Close()
	}
	last := stderr.String()
	last = last[strings.LastIndexByte(strings.TrimSuffix(last, "\n"), '\n')+1:]
	if code != 1 || !strings.Contains(last, want) {
		t.Errorf("%s: exit %d, %s, want %s", args, code, last, want)
	}
	if used := int((after.TotalAlloc - before.TotalAlloc) >> 20); used > most {
		t.Errorf("%s: %d MiB allocated, want at most %d", args, used, most)
	}
}

// TestEndlessInputEnds: every command that reads files stops with an error.
func TestEndlessInputEnds(t *testing.T) {
	const failed = "stopped after 1000 errors in a row"
	for _, command := range []string{"replay", "encode", "verify", "json", "explain", "records"} {
		want := cmp.Or(map[string]string{"encode": "not JSON", "records": "more than 128 MiB"}[command], failed)
		limited(t, 700, &endless{text: "{}\n"}, failed, command, "-")
		t.Run(command, func(t *testing.T) {
			testenv.Load(t)
			limited(t, 700, &endless{text: "\x00"}, want, command, "-")
			limited(t, 700, zipped(&endless{text: "\x00"}), want, command, "-")
			if _, err := os.Stat("/dev/zero"); err == nil {
				limited(t, 700, nil, want, command, "/dev/zero")
			}
		})
	}
}

func TestSmallGzipFileCannotFillMemory(t *testing.T) {
	testenv.Load(t)
	bomb := func(begin, filler string) []byte {
		return append(packed(t, []byte(begin)), bytes.Repeat(packed(t, bytes.Repeat([]byte(filler), 1<<20)), 140)...)
	}
	for begin, filler := range map[string]string{"\x1f\x00\x00\x00": "\x00", `{"frame":"`: "0", "00": "0"} {
		limited(t, 900, bytes.NewReader(bomb(begin, filler)), "decompress the file first", "json", "-")
	}
	// Many frames can expand as much, since they aren't held together.
	frame := frameOf("\x00\x12\x00\x00" + strings.Repeat("\x00", 1<<20))
	succeed(t, strings.Repeat(string(packed(t, frame)), 140), "records", "-")
}

// TestManyFieldsAreRefused: what would take far more memory than the frame.
func TestManyFieldsAreRefused(t *testing.T) {
	testenv.Load(t)
	const n = 2_000_000
	payload := append([]byte{0, 3, 0, 0, 0, 0, 0, 7, 0xff, 0xff}, binary.BigEndian.AppendUint32(nil, n)...)
	payload = append(payload, make([]byte, 2*n)...) // empty names of topics
	frame := append(binary.BigEndian.AppendUint32(nil, uint32(len(payload))), payload...)
	capture := fmt.Sprintf(`{"conn":0,"seq":0,"dir":"c2s","t":1,"key":3,"version":0,"frame":"%x"}`, frame)
	for _, command := range []string{"page", "explain"} {
		limited(t, 500, strings.NewReader(capture), "more than 1048576 fields in a frame", command, "-")
	}
	lying := strings.Replace(capture, `"key":3`, `"key":0`, 1)
	limited(t, 500, strings.NewReader(lying), "more than 1048576 fields in a frame", "explain", "-")
	limited(t, 500, bytes.NewReader(frame), "more than 1048576 fields in a frame", "explain", "-")
	limited(t, 500, bytes.NewReader(frame[:len(frame)-1]), "more than 1048576 fields in a frame", "explain", "-") // incomplete
}

// TestManyRecordsAreCut: a small batch of very many records.
func TestManyRecordsAreCut(t *testing.T) {
	testenv.Load(t)
	var b records.Builder
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(records.Zstd)
	b.Begin(h)
	for range 1_500_000 {
		b.Append(0, nil, nil)
	}
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	limited(t, 200, bytes.NewReader(batch), "more records than -json can print", "records", "-json", "-")
	frame := binary.BigEndian.AppendUint32(nil, uint32(len(batch)))
	frame = append([]byte("\x00\x00\x00\x07\x00\x01c\xff\xff\x00\x00\x75\x30\x00\x00\x00\x01\x00\x01t\x00\x00\x00\x01\x00\x00\x00\x00"), append(frame, batch...)...)
	frame = append([]byte{0, 0, 0, 2}, frame...)
	frame = append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...)
	code, out, stderr := kafkawire(string(frame), "explain", "-")
	if code != 0 || !strings.Contains(out, "more bytes = ") || strings.Count(out, "\n") > 510_000 {
		t.Errorf("exit %d, %d lines, %s", code, strings.Count(out, "\n"), stderr)
	}
}

// TestLargeMessagesAreCut: the text of a message can take far more memory than its bytes.
func TestLargeMessagesAreCut(t *testing.T) {
	testenv.Load(t)
	batch := func(records, topics int) []byte {
		value := make([]byte, 2+8+2+4+1, 2+8+2+4+1+4+6*topics+16) // TransactionLogValue v0 with empty topics
		value = append(binary.BigEndian.AppendUint32(value, uint32(topics)), make([]byte, 6*topics+16)...)
		return oneBatch(t, records, []byte{0, 0, 0, 1, 't'}, value)
	}
	limited(t, 900, bytes.NewReader(batch(20, 170_000)), "more messages than -json can print", "records", "-json", "-topic=__transaction_state", "-")
	code, out, _ := kafkawire(string(batch(1, 600_000)), "records", "-topic=__transaction_state", "-")
	if code != 0 || !strings.Contains(out, `error="more than 1048576 fields in a frame"`) {
		t.Errorf("exit %d, %.500s", code, out)
	}
}

// spoof has an escape sequence, a C1 control, a mark that reverses text, a tab, an invalid
// byte, and an invisible character above U+FFFF.
const spoof = "a\x1b[2J\u009b\u202eb\t\xff\U000e0001\x7f"

// TestNothingUnprintable: neither names of files nor what is in them reaches the terminal as
// it is.
func TestNothingUnprintable(t *testing.T) {
	dir := t.TempDir()
	text := strings.ReplaceAll(spoof, "\xff", "") // for JSON, which is UTF-8
	produce := func(topic string) string {
		p := fmt.Appendf(nil, "\x00\x00\x00\x02\x00\x00\x00\x07\x00\x01c\xff\xff\x00\x00\x75\x30\x00\x00\x00\x01\x00%c%s\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01x", len(topic), topic)
		return hex.EncodeToString(append(binary.BigEndian.AppendUint32(nil, uint32(len(p))), p...))
	}
	name := filepath.Join(dir, spoof+"\nfake line")
	if runtime.GOOS != "linux" { // Windows refuses ASCII's control characters in names, and macOS invalid UTF-8
		name = filepath.Join(dir, "a\u009b\u202eb")
	}
	if err := os.WriteFile(name, []byte(captured(produce(spoof+"\nfake line"))+"{\"\x1b\":1}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	shown := func(args ...string) (stdout string) {
		t.Helper()
		_, out, stderr := kafkawire("", args...)
		for _, r := range strings.ReplaceAll(out+stderr, "\n", "") {
			if !unicode.IsPrint(r) {
				t.Errorf("%q prints %q: %q", args, r, out+stderr)
				break
			}
		}
		if !utf8.ValidString(out+stderr) || strings.Contains("\n"+out+stderr, "\nfake line") {
			t.Errorf("%q prints %q", args, out+stderr)
		}
		return out
	}
	for _, command := range []string{"replay", "explain", "json", "encode", "verify", "records"} {
		shown(command, name)
		shown(command, name+"missing")
	}
	shown("records", "-count", name)
	shown("records", "-json", name)
	shown(spoof)
	shown("explain", "-"+spoof)
	shown("explain", "-sample", spoof)
	shown("explain", "-path", "TopicData.Name", name)
	shown("explain", "-path", spoof, name)
	shown("explain", "-bytes", spoof)
	shown("schema", spoof)
	var line struct {
		Body struct{ TopicData []struct{ Name string } }
	}
	if err := json.Unmarshal([]byte(shown("json", "-bytes", produce(text))), &line); err != nil || line.Body.TopicData[0].Name != text {
		t.Errorf("%v, %q, want the same string", err, line)
	}
}

// TestPrintableWriter: characters can be cut anywhere.
func TestPrintableWriter(t *testing.T) {
	text := spoof + "\n\u4e16\U0001f600\xe4\xb8\n"
	want := `a\u001b[2J\u009b\u202eb\u0009\xff\udb40\udc01\u007f` + "\n\u4e16\U0001f600\\xe4\\xb8\n"
	for cut := range len(text) {
		var out bytes.Buffer
		w := show.Writer{W: &out}
		io.WriteString(&w, text[:cut])
		io.WriteString(&w, text[cut:])
		if out.String() != want {
			t.Errorf("cut at %d: %q, want %q", cut, out.String(), want)
		}
	}
}
