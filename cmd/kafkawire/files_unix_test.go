//go:build linux || darwin

package main

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestOneWriterCanFillNamedPipesInTurn(t *testing.T) {
	lines := bytes.Repeat([]byte(captureLine(0, "c2s", 1, produceV1)), 5000) // more than a pipe holds
	verifyPipesInTurn(t, lines, "verify: 10000 frames")

	// Records without a TCP segment make the capture longer than what is read ahead.
	packets := []byte(pcapOf(t, conversationAt(0, "10.0.0.2:9092", 5, time.Second)))
	padding := make([]byte, 16+1024)
	copy(padding, packets[24:32]) // the time of the first packet
	padding[9], padding[13] = 4, 4
	packets = slices.Concat(packets[:24], bytes.Repeat(padding, maxLookahead/1024), packets[24:])
	verifyPipesInTurn(t, packets, "verify: 20 frames")
}

func verifyPipesInTurn(t *testing.T, content []byte, want string) {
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
		if !strings.Contains(out, want) {
			t.Error(out)
		}
	case <-time.After(20 * time.Second):
		t.Fatal("verify waits for the second pipe, and the writer for the first")
	}
}
