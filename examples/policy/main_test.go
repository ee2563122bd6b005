package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFilesMayHaveAByteOrderMark(t *testing.T) {
	for name, saved := range map[string]string{
		"none":     "{é}",
		"UTF-8":    "\xef\xbb\xbf{é}",
		"UTF-16LE": "\xff\xfe{\x00\xe9\x00}\x00",
		"UTF-16BE": "\xfe\xff\x00{\x00\xe9\x00}",
	} {
		file := filepath.Join(t.TempDir(), "users.json")
		if err := os.WriteFile(file, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := string(readText(file)); got != "{é}" {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
