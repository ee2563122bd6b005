package main

import (
	"go/format"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestOutputCompilesBesideAnyNames(t *testing.T) {
	t.Parallel()
	dir := newModule(t, files{
		"other/a.go": `package math; type hidden string; type Names []hidden; type Lock struct{ held bool }`,
		"a.go": "\ufeffpackage user\r\n" + `import (codec "` + codecPath + `"; other "` + userModule + `/other")
			var slices, math, binary, min, max int
			var _ codec.Appender = (*x)(nil)
			type T1 struct{ Code codec.ErrorCode 'json:"kafka" kafka:"ErrorCode"' }
			type node struct{ *node }
			type x struct {
				other.Lock
				*T1
				node
				system
				b     other.Names 'kafka:"Mechanisms"'
				Größe [size]byte  'default:"kafka:9092"'
			}`,
		"b.go":       "//go:build !tag\n\npackage user; import \"sync\"; const size = 1; type system = sync.Mutex",
		"c.go":       "//go:build tag\n\npackage user; const size = 2; type system struct{ b int }; var fastcodec int",
		"d_test.go":  "package user; func saslhandshake() {}",
		"e_test.go":  "package user_test",
		"ignored.go": "//go:build ignore\n\npackage main; var len int",
	})
	first := generated(t, dir, "x=SaslHandshakeResponse")
	mustGo(t, dir, "build")
	mustGo(t, dir, "build", "-tags", "tag")
	if !strings.Contains(first, `saslhandshake_ "`) {
		t.Error("an import has the name of a test's function")
	}
	if generated(t, dir, "x=SaslHandshakeResponse") != first {
		t.Error("a second run gives another file")
	}
}

func TestAnotherTypeChangesNoFunction(t *testing.T) {
	t.Parallel()
	dir := newModule(t, files{"a.go": guardedSource + "type list_Groups struct{ *list }"})
	one := generated(t, dir, "list=ListGroupsResponse")
	two := generated(t, dir, "list_Groups=ListGroupsResponse list=ListGroupsResponse")
	if strings.Count(two, "func append_list_Groups_v5(") != 1 {
		t.Error("not exactly one function is named after its type, field and version")
	}
	for declaration := range strings.SplitSeq(one, "\n\n") {
		if !strings.Contains(two, declaration) {
			t.Errorf("this has changed:\n%s", declaration)
		}
	}
}

func TestUnstableVersionIsLeftToTheLibrary(t *testing.T) {
	t.Parallel()
	dir := newModule(t, files{"a.go": `package user
		type id struct{ _ struct{} 'kafka:"ThrottleTimeMs ErrorCode ProducerID ProducerEpoch OngoingTxnProducerID OngoingTxnProducerEpoch"' }`})
	if text := generated(t, dir, "id=InitProducerIdResponse"); !strings.Contains(text, "case version >= 2 && version <= 5:") || strings.Contains(text, "version == 6") {
		t.Errorf("want cases up to version 5:\n%s", text)
	}
}

// The tests of these packages run committed writers, and so say nothing about a changed generator.
func TestCommittedWritersAreCurrent(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{"../../fuzz/writer", "../../examples/writer"} {
		sources, args := files{}, ""
		for _, name := range must(filepath.Glob(dir + "/*.go")) {
			source := string(must(os.ReadFile(name)))
			if match := regexp.MustCompile(`go tool kafkawriter (.*)`).FindStringSubmatch(source); match != nil {
				args = match[1]
			}
			if !strings.HasSuffix(name, "_test.go") {
				sources[filepath.Base(name)] = source
			}
		}
		committed := must(format.Source([]byte(sources[outputName]))) // releases of Go can format differently
		if generated(t, newModule(t, sources), args) != string(committed) {
			t.Errorf("the writers of %s are out of date; run go generate", dir)
		}
	}
}
