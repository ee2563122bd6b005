package main

import (
	"errors"
	"go/token"
	"go/types"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestFilesAndTagsOfOthersDoNotCount(t *testing.T) {
	t.Parallel()
	const generate = "//go:" + "generate "
	dir := newModule(t, files{
		"a.go": head + generate + "go tool kafkawriter " + beatArgument + "\n" +
			generate + "mockgen -package kafkawriter -destination=mock.go . Sink\n" +
			generate + "other -name kafkawriter -set Type=Sink\n" +
			generate + "other ./kafkawriter Name=Sink\n" + beat +
			`type config struct{ A string 'help:"address of Kafka:"'; B string 'help:"as in kafka=" env:"B"'; C string 'help: "for kafka:"' }`,
		"later.go":    "//go:build go1.99\n\npackage user\nfunc (config) Get[T any]() {}",
		"template.go": "// A template.\r\n//go:build ignore\r\n\r\npackage {{.Name}}",
		"other.go":    "//go:build template && linux\n\n{{define}}",
		"unused.go":   "//go:build ignore && linux\n\npackage user; type t struct{ A int 'kafka:\"A\"' }",
		"b_plan9.go":  "package user\nfunc (",
		"b_test.go":   "package user\nfunc (",
	})
	generated(t, dir, beatArgument)
}

func TestTypesThatFitInEveryBuild(t *testing.T) {
	t.Parallel()
	dir := newModule(t, files{
		"a.go": `package user
			type s struct{ _ struct{} 'kafka:"ErrorCode"'; M names 'kafka:"Mechanisms"'; ref }`,
		"b.go":             "//go:build !tag\n\npackage user; type names []name; type name string; type ref = *struct{ a int }; type raw []byte",
		"c.go":             "//go:build tag\n\npackage user; type names = raw; type raw = []string; type ref = *struct{ b bool }",
		"d_plan9.go":       `package user; import "` + userModule + `/plan9"; type names []plan9.Name`,
		"plan9/a_plan9.go": "package plan9; type Name string",
	})
	generated(t, dir, "s=SaslHandshakeResponse")
	mustGo(t, dir, "build", "-tags", "tag")
}

func TestEmbeddedTypesOfOtherBuilds(t *testing.T) {
	t.Parallel()
	dir := newModule(t, files{
		"c.go":       `package user; import "C"; type handle C.int`,
		"d_plan9.go": `package user; import "syscall"; type status syscall.Waitmsg`,
	})
	for field, want := range map[string]int{
		"*handle; *status; handles; pointers; ref": 0,
		"*misspelled": 1, // it may be meant to have tags
	} {
		write(t, dir, files{"a.go": `package user; type handles []handle; type pointers []*status; type ref = *handle
			type beat struct{ _ struct{} 'kafka:"ThrottleTimeMs ErrorCode"'; ` + field + "}"})
		if code, messages := command(dir, beatArgument); code != want {
			t.Errorf("%s: exit code %d, want %d: %s", field, code, want, messages)
		}
	}
}

// go generate ./... may reach a package before those that it imports.
func TestImportedPackageNeedsNoCurrentOutput(t *testing.T) {
	t.Parallel()
	const model = head + beat + "var _ fastcodec.Appender = (*beat)(nil); type Name string"
	dir := newModule(t, files{
		"model/a.go":  model,
		"middle/a.go": `package middle; import ("unsafe"; model "` + userModule + `/model"); type Name = model.Name; var _ unsafe.Pointer`,
		"a.go": `package user; import "` + userModule + `/middle"
			type s struct{ M middle.Name 'kafka:"Mechanism"' }`,
	})
	const argument = "s=SaslHandshakeRequest"
	missing := generated(t, dir, argument)
	generated(t, filepath.Join(dir, "model"), beatArgument)
	current := generated(t, dir, argument)
	write(t, dir, files{"model/a.go": strings.Replace(model, "Code ", "Added int; Code ", 1)})
	if stale := generated(t, dir, argument); stale != current || missing != current {
		t.Error("the output depends on that of an imported package")
	}
}

type importerFunc func() error

func (f importerFunc) Import(string) (*types.Package, error) { return nil, f() }

func TestFormatOfLaterGoIsAnError(t *testing.T) {
	t.Parallel()
	testenv.NeedGo(t)
	content := strings.Repeat("unknown\x00", 300) + "\n"
	dir := t.TempDir()
	write(t, dir, files{"errors.a": content})
	want := "can't read the compiled package errors\nif go build accepts the package, this command's " +
		runtime.Version() + " is too old for it; run the command with go tool kafkawriter"
	for name, compiled := range map[string]types.Importer{
		"panic":       importerFunc(func() error { panic(content) }),
		"error":       importerFunc(func() error { return errors.New(content) }),
		"go/importer": nil,
	} {
		m := must(newImporter(token.NewFileSet(), ".", nil))
		m.listed["errors"] = listedPackage{Export: filepath.Join(dir, "errors.a")}
		if compiled != nil {
			m.compiled = compiled
		}
		if _, err := m.Import("errors"); err == nil || err != m.unreadable || err.Error() != want {
			t.Errorf("%s: got %.200q, want %q", name, err, want)
		}
	}
}
