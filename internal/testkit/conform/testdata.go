package conform

import (
	"bufio"
	"compress/gzip"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
)

// Vector is a line of reference data: a message that Kafka's own codec wrote or read. See
// testdata/vectors/README.md for the members.
type Vector struct {
	API            fastcodec.APIKey
	Name, Kind     string // of a data message, Kind is empty
	Version        int16
	Flavor, Change string
	HeaderVersion  int16
	Frame          verify.Hex
	BodyAt         int
	HeaderJSON     json.RawMessage `json:"header"` // Kafka's values
	BodyJSON       json.RawMessage `json:"body"`
	Bytes          verify.Hex      // the body, where there is no frame
	Accepted       bool            // Kafka's verdict on Bytes
	Left           int             // number of trailing bytes that Kafka saw
	Again          verify.Hex      // Kafka's encoding of what it read
	Error          string
}

// String names the vector in errors.
func (v *Vector) String() string {
	return fmt.Sprintf("%s %s v%d %s%s", v.Name, v.Kind, v.Version, v.Flavor, v.Change)
}

// Response reports whether the message is a response.
func (v *Vector) Response() bool { return v.Kind == "response" }

// MessageName returns Kafka's name for the message, such as "FetchRequest".
func (v *Vector) MessageName() string {
	if v.Kind == "" {
		return v.Name
	}
	return v.Name + strings.ToUpper(v.Kind[:1]) + v.Kind[1:]
}

// Layout returns the layout of the message.
func (v *Vector) Layout() (*layout.Message, error) { return layout.Named(v.MessageName(), v.Version) }

// Body returns the bytes of the message.
func (v *Vector) Body() []byte {
	if v.Frame != nil {
		return v.Frame[v.BodyAt:]
	}
	return v.Bytes
}

// Vectors reads a file of testdata/vectors ("vectors", "data", "topics" or "verdicts"), or
// any other file of the same form by its absolute path.
func Vectors(name string) (all []Vector, err error) {
	if !filepath.IsAbs(name) {
		name = filepath.Join("vectors", name+".jsonl.gz")
	}
	err = EachLine(name, func(line []byte) error {
		all = append(all, Vector{})
		return json.Unmarshal(line, &all[len(all)-1])
	})
	return all, err
}

// Capture is a frame of a recorded conversation.
type Capture struct {
	File    string
	Tap     int // the node, if there are several
	Conn    int
	Seq     int
	Dir     string // "c2s" for requests, "s2c" for responses
	Key     fastcodec.APIKey
	Version int16
	Frame   verify.Hex
}

// Response reports whether the frame is a response.
func (c *Capture) Response() bool { return c.Dir == "s2c" }

// String names the frame in errors.
func (c *Capture) String() string { return fmt.Sprintf("%s: frame %d", c.File, c.Seq) }

// Captures reads all recorded conversations.
func Captures() (all []Capture, err error) {
	err = capture.EachRecorded(func(name string, f *capture.Frame) error {
		l := f.Line
		c := Capture{File: name, Conn: l.Int("conn"), Seq: l.Int("seq"), Dir: l.Text("dir"), Key: f.Key, Version: f.Version, Frame: f.Data}
		if l.Has("tap") {
			c.Tap = l.Int("tap")
		}
		all = append(all, c)
		return l.Err
	})
	return all, err
}

// Unhex decodes hex digits. It panics if there is anything else in text.
func Unhex(text string) []byte {
	b, err := hex.DecodeString(text)
	if err != nil {
		panic(err)
	}
	return b
}

// EachLine calls each for the lines of a file below testdata, or of any other file if name is
// an absolute path. The file may be compressed with gzip. line is valid during the call.
func EachLine(name string, each func(line []byte) error) error {
	if !filepath.IsAbs(name) {
		root, err := Root()
		if err != nil {
			return err
		}
		name = filepath.Join(root, "testdata", name)
	}
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	buffered := bufio.NewReader(f)
	text := io.Reader(buffered)
	if magic, _ := buffered.Peek(2); string(magic) == "\x1f\x8b" {
		if text, err = gzip.NewReader(buffered); err != nil {
			return err
		}
	}
	scanner := bufio.NewScanner(text)
	scanner.Buffer(nil, 1<<26)
	for scanner.Scan() {
		if err := each(scanner.Bytes()); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return scanner.Err()
}

// Root returns the root directory of the module, which contains the working directory.
func Root() (string, error) {
	dir, err := os.Getwd()
	for err == nil {
		if _, err := os.Stat(filepath.Join(dir, "testdata", "layouts.tsv.gz")); err == nil {
			return dir, nil
		}
		up := filepath.Dir(dir)
		if up == dir {
			return "", fmt.Errorf("no checkout of kafkawire in or above the working directory")
		}
		dir = up
	}
	return "", err
}
