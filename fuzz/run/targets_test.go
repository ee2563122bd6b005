package main

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

func TestFunctionInAStringIsNoTarget(t *testing.T) {
	t.Chdir(t.TempDir())
	const source = "package p\n\nconst text = `\nfunc FuzzQuoted(f *testing.F) {}\n`\n\nfunc FuzzReal(f *testing.F) {}\n"
	if err := os.WriteFile("p_test.go", []byte(source), 0o644); err != nil {
		t.Fatal(err)
	}
	got, err := targets(regexp.MustCompile(""))
	if want := []target{{"./.", "FuzzReal"}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and error %v, want %v", got, err, want)
	}
}
