// Worker is started by ../worker.go, which says what it does. Its codecs are those in Go: each has
// a generated file, which isn't committed.
package main

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/segmentio/kafka-go/protocol"
)

// job reads and writes a frame.
type job struct {
	read  func() uint64 // returns the sum of all fields
	write func(to []byte) []byte
	want  []byte // what write must write
}

// jobs has a function for each codec, message and version.
var jobs = map[string]func(body []byte) job{}

func add(codec, message string, newJob func(body []byte) job) { jobs[codec+" "+message] = newJob }

func main() { // worker CODEC FRAMES
	text, err := os.ReadFile(os.Args[2])
	must(err)
	var frames []job
	for line := range strings.Lines(string(text)) {
		message, digits, _ := strings.Cut(strings.TrimSpace(line), ": ")
		body, err := hex.DecodeString(digits)
		must(err)
		j, sum, err := try(jobs[os.Args[1]+" "+message], body)
		if err != nil {
			fmt.Println("!", strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			fmt.Println(sum)
		}
		frames = append(frames, j)
	}
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		words := strings.Fields(lines.Text())
		n, err := strconv.Atoi(words[1])
		must(err)
		chosen := make([]job, len(words)-2)
		for i, word := range words[2:] {
			at, err := strconv.Atoi(word)
			must(err)
			chosen[i] = frames[at]
		}
		fmt.Println(run(words[0], n, chosen))
	}
}

// try makes a job and does it once.
func try(newJob func(body []byte) job, body []byte) (j job, sum uint64, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v", r)
		}
	}()
	if newJob == nil {
		return j, 0, errors.New("unknown")
	}
	j = newJob(body)
	sum = j.read()
	if !bytes.Equal(j.write(nil), j.want) {
		err = errors.New("writes other bytes")
	}
	return j, sum, err
}

var (
	buffer = make([]byte, 1<<20)
	start  int // where the next run writes in buffer
)

// run does jobs n times and returns the sum of what they read in one go.
//
// Each run writes to another place in a page of memory. A processor can take a store for one to
// the stack if their addresses end in the same 12 bits. That costs up to half of the time of a
// small frame, and happens at some places only.
func run(what string, n int, jobs []job) (sum uint64) {
	start = (start + 320) % 4096
	out := buffer[start:]
	for range n {
		sum = 0
		if what == "read" {
			for i := range jobs {
				sum += jobs[i].read()
			}
		} else {
			for i := range jobs {
				out = jobs[i].write(out[:0])
			}
		}
	}
	return sum
}

// views has one view per message, as a program would.
var views = map[any]any{}

func view[T any]() *T {
	v, ok := views[(*T)(nil)]
	if !ok {
		v = new(T)
		views[(*T)(nil)] = v
	}
	return v.(*T)
}

// segmentio returns a job for kafka-go. It exports functions for whole frames only, so it also
// reads and writes the size and the header.
func segmentio(key fastcodec.APIKey, response bool, version int16, body []byte, sum func(protocol.Message) uint64) job {
	var frame []byte
	var err error
	if response {
		frame, err = fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: key, Version: version}, (*fastcodec.Raw)(&body))
	} else {
		frame, err = fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: key, Version: version, ClientID: []byte("c")}, (*fastcodec.Raw)(&body))
	}
	must(err)
	r := bytes.NewReader(nil)
	read := func() (m protocol.Message) {
		r.Reset(frame)
		var err error
		if response {
			_, m, err = protocol.ReadResponse(r, protocol.ApiKey(key), version)
		} else {
			_, _, _, m, err = protocol.ReadRequest(r)
		}
		must(err)
		return m
	}
	m := read()
	return job{func() uint64 { return sum(read()) }, func(to []byte) []byte {
		w := bytes.NewBuffer(to)
		if response {
			must(protocol.WriteResponse(w, version, 0, m))
		} else {
			must(protocol.WriteRequest(w, version, 0, "c", m))
		}
		return w.Bytes()
	}, frame}
}

// The functions below turn a value into a number. The workers in other languages have the same.

func number[T ~int8 | ~int16 | ~int32 | ~int64 | ~uint16 | ~uint32 | ~float64](x T) uint64 {
	return uint64(int64(x))
}

func flag(x bool) uint64 {
	if x {
		return 1
	}
	return 0
}

// text is the length and the last byte.
func text[T string | []byte](x T) uint64 {
	if len(x) == 0 {
		return 0
	}
	return uint64(len(x)) + uint64(x[len(x)-1])
}

func size(x []byte) uint64 { return uint64(len(x)) }

func uuid(x fastcodec.UUID) uint64 { return x.Hi + x.Lo }

func uuidBytes(x [16]byte) uint64 { return uuid(fastcodec.UUIDFrom(x)) }

func deref[T any](x *T) (v T) {
	if x != nil {
		v = *x
	}
	return v
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// echo returns the name from an accessor that also reports whether the version has it.
func echo(name []byte, _ bool) []byte { return name }
