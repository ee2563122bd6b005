package main

import (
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
		"b.go":       "//go:build !tag\n\npackage user; const size = 1; type system struct{ a int }",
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
	dir := newModule(t, files{"a.go": guardedSource + "type before struct{ *list }"})
	one := generated(t, dir, "list=ListGroupsResponse")
	two := generated(t, dir, "before=ListGroupsResponse list=ListGroupsResponse")
	if !strings.Contains(one, "func append_list_Groups_v5(") {
		t.Error("no function is named after its type, field and version")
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
	if text := generated(t, dir, "id=InitProducerIdResponse"); !strings.Contains(text, "case 2, 3, 4, 5:") || strings.Contains(text, "case 6") {
		t.Errorf("want cases up to version 5:\n%s", text)
	}
}
