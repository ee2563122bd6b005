// Package lines has fuzz targets for the command's JSON lines and the records of internal topics.
package lines

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
	"github.com/kafkawire/kafkawire/internal/jsonline"
	"github.com/kafkawire/kafkawire/internal/schema"
)

var seeds = []string{
	`{"api":12,"kind":"request","version":4,"headerVersion":2,"header":{"requestApiKey":12,"requestApiVersion":4,"correlationId":1,"clientId":null,"unknownTags":[{"tag":7,"data":"AQ=="}]},"body":{"groupId":"g\"}","generationId":-1,"memberId":"m","groupInstanceId":null},"trailing":"AP8="}`,
	`{"api":10000,"kind":"response","version":1,"header":{"correlationId":7},"opaque":"AQI="}`,
	`{"conn":0,"seq":0,"dir":"s2c","t":0.1,"key":18,"version":3,"frame":"0000000a00000007002300000000"}`,
	`{"conn":0,"dir":"c2s","key":55,"version":2,"frame":"00000015003700020000000700000209026162070001010000"}`,
	`{"api":3,"kind":"request","version":0,"change":"","bytes":"00000000"}`,
	`{"name":"VotersRecord","version":0,"bytes":"00000100"}`,
}

// FuzzLine reads any line. The JSON of its frame must be accepted again, and then stay the same.
func FuzzLine(f *testing.F) {
	for _, text := range seeds {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		frame, err := capture.Parse(text)
		if err != nil {
			return
		}
		if _ = frame.Walk(nil); frame.Message != nil {
			return
		}
		line, err := frame.AppendJSON(nil)
		if err != nil {
			return
		}
		first, err := layout.FrameFromJSON(line)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		line, _ = first.AppendJSON(nil)
		if second, err := layout.FrameFromJSON(line); err != nil || !bytes.Equal(first.Data, second.Data) {
			t.Fatalf("%s: %x, %v, want %x", line, second.Data, err, first.Data)
		}
	})
}

// scan returns the objects in a text, without spaces if they are valid.
func scan(text string) (objects []string) {
	s := jsonline.Scanner{R: bufio.NewReaderSize(strings.NewReader(text), 16), Max: len(text) + 1}
	for object, err := s.Next(); err == nil; object, err = s.Next() {
		var b bytes.Buffer
		_ = json.Compact(&b, object)
		objects = append(objects, b.String())
	}
	return objects
}

// FuzzScanner splits any text. A valid object must be found in lines, indented, and in an array.
func FuzzScanner(f *testing.F) {
	for _, text := range append(seeds, "[{},\n{\"a\":\n{\"") {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		scan(string(text))
		var line, indented bytes.Buffer
		if json.Compact(&line, text) != nil || line.Bytes()[0] != '{' || json.Indent(&indented, line.Bytes(), "", "") != nil {
			return
		}
		for _, format := range []string{"%s\n%s\n%[1]s", "[%s,%s,\n%[1]s]"} {
			if got := scan(fmt.Sprintf(format, &line, &indented)); !slices.Equal(got, slices.Repeat([]string{line.String()}, 3)) {
				t.Fatalf("%s: %q", &line, got)
			}
		}
	})
}

// FuzzTopic reads any record as one of each internal topic. Check and the JSON writer must agree on
// the messages in it.
func FuzzTopic(f *testing.F) {
	var topics []*layout.Topic
	for _, name := range schema.Topics() {
		topics = append(topics, layout.InternalTopic(name))
		api, err := schema.Topic(name)
		if err != nil {
			f.Fatal(err)
		}
		for _, s := range api.Messages {
			m, err := layout.Named(s.Name, s.Valid.Max)
			if err != nil {
				f.Fatal(err)
			}
			record, version := byte(s.Record), byte(s.Valid.Max)
			f.Add(m.AppendSmallest([]byte{0, record}), m.AppendSmallest([]byte{0, version}))
			f.Add([]byte{}, m.AppendSmallest([]byte{1, record, version}))
		}
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		compare := func(m *layout.Message, body []byte, err error) {
			if m == nil {
				return
			}
			want, checkErr := m.Check(body)
			text, end, jsonErr := m.AppendRecordJSON(nil, body)
			if err != nil || end != want || (checkErr == nil) != (jsonErr == nil) || jsonErr == nil && !json.Valid(text) {
				t.Fatalf("%s: %x, %v: Check %d, %v; JSON %d, %v, %s", m.Name(), body, err, want, checkErr, end, jsonErr, text)
			}
		}
		for _, topic := range topics {
			compare(topic.Key(key))
			compare(topic.Value(key, value))
		}
	})
}
