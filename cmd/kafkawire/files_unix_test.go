//go:build linux || darwin

package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestOneWriterCanFillNamedPipesInTurn(t *testing.T) {
	content := bytes.Repeat([]byte(captureLine(0, "c2s", 1, produceV1)), 5000) // more than a pipe holds
	pipes := []string{filepath.Join(t.TempDir(), "first"), filepath.Join(t.TempDir(), "second")}
	for _, name := range pipes {
		succeeds(t, syscall.Mkfifo(name, 0o600))
	}
	go func() {
		for _, name := range pipes {
			_ = os.WriteFile(name, content, 0) // a failure shows in the count
		}
	}()
	printed := make(chan string, 1)
	go func() {
		_, out, _ := kafkawire("", "verify", pipes[0], pipes[1])
		printed <- out
	}()
	select {
	case out := <-printed:
		if !strings.Contains(out, "verify: 10000 frames") {
			t.Error(out)
		}
	case <-time.After(20 * time.Second):
		t.Fatal("verify waits for the second pipe, and the writer for the first")
	}
}
