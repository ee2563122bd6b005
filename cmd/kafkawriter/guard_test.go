package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const guardedSource = `package user

import "sync"

type (
	millis = int32
	name   string
	text   = string
	groups []*group[text]
	common = first
	first  struct{ Throttle millis 'kafka:"ThrottleTimeMs"' }
	second struct{ Throttle millis }
	extra  struct{ Note string }
	ref    = *kinds
	kinds  struct{ Type  string 'kafka:"GroupType"'; Protocol string 'kafka:"ProtocolType"' }
)

type list struct {
	sync.Mutex
	common
	extra
	_      struct{} 'kafka:"ErrorCode"'
	Groups groups   'kafka:"Groups"'
	Cache  map[int]bool
}

type group[S any] struct {
	ID    name   'kafka:"GroupID"'
	State S      'kafka:"GroupState"'
	Owner string
	ref
}
`

// blamesGuard reports whether the compiler's errors name the line of a guard in the generated file.
func blamesGuard(dir, errors string) bool {
	output := string(must(os.ReadFile(filepath.Join(dir, outputName))))
	for i, line := range strings.Split(output, "\n") {
		if strings.Contains(line, guardPrefix) && strings.Contains(errors, fmt.Sprintf("%s:%d:", outputName, i+1)) {
			return true
		}
	}
	return false
}

func TestGuardPinsNamedIntegerOfAnotherPackage(t *testing.T) {
	t.Parallel()
	dir := newModule(t, files{
		"model/a.go": "package model; type Epoch int32",
		"a.go": `package user; import "` + userModule + `/model"
			type beat struct{ _ struct{} 'kafka:"GroupID MemberID GroupInstanceID"'; E model.Epoch 'kafka:"GenerationID"' }`,
	})
	generated(t, dir, "beat=HeartbeatRequest")
	write(t, dir, files{"model/a.go": "package model; type Epoch int64"})
	if out, err := goCommand(dir, "build"); err == nil || !blamesGuard(dir, out) || !strings.Contains(out, "~int32") {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestStaleFileDoesNotCompile(t *testing.T) {
	t.Parallel()
	dir := newModule(t, files{"a.go": guardedSource})
	// A plain go generate can stop at an earlier generator that needs the package to compile.
	if !strings.Contains(generated(t, dir, "list=ListGroupsResponse"), "go generate -run kafkawriter") {
		t.Error("the file doesn't say how to generate only itself")
	}
	for old, changed := range map[string]string{
		`Owner string`:        `Owner string 'kafka:"GroupID"'`,
		`Note string`:         `Note string 'kafka:"Groups"'`,
		`"GroupState"`:        `"GroupState,ignorable"`,
		`'kafka:"ErrorCode"'`: ``,
		`= int32`:             `= int64`,
		`name   string`:       `name []byte`,
		`text   = string`:     `text = []byte`,
		`Type  string`:        `Type []byte`,
		`[]*group`:            `[]group`,
		`= first`:             `= second`,
		`= *kinds`:            `= *struct{ Type string 'kafka:"ProtocolType"'; Protocol string 'kafka:"GroupType"' }`,
	} {
		write(t, dir, files{"a.go": strings.Replace(guardedSource, old, changed, 1)})
		if out, err := goCommand(dir, "build"); err == nil || !blamesGuard(dir, out) {
			t.Errorf("after %s became %s: %v\n%s", old, changed, err, out)
		}
	}
	write(t, dir, files{"a.go": strings.Replace(guardedSource, "map[int]bool", "[]string", 1)})
	mustGo(t, dir, "build") // the type of an untagged field doesn't matter
}
