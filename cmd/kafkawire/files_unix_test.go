//go:build linux || darwin

package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestOneWriterCanFillNamedPipesInTurn(t *testing.T) {
	testenv.NeedMemory(t)
	lines := strings.Repeat(captureLine(0, "c2s", 1, produceV1), 5000) // more than a pipe holds
	verifyPipesInTurn(t, lines, "verify: 10000 frames", 0)
	packets := beyondLookahead(pcapOf(t, conversationAt(0, "10.0.0.2:9092", 5, time.Second)))
	verifyPipesInTurn(t, packets, "verify: 20 frames", 1)
}

func verifyPipesInTurn(t *testing.T, content, want string, errors int) {
	pipes := []string{filepath.Join(t.TempDir(), "first"), filepath.Join(t.TempDir(), "second")}
	for _, name := range pipes {
		succeeds(t, syscall.Mkfifo(name, 0o600))
	}
	go func() {
		for _, name := range pipes {
			_ = os.WriteFile(name, []byte(content), 0) // a failure shows in the count
		}
	}()
	printed := make(chan string, 1)
	go func() {
		_, out, errs := kafkawire("", "verify", pipes[0], pipes[1])
		printed <- errs + out
	}()
	select {
	case out := <-printed:
		if !strings.Contains(out, want) || strings.Count(out, "read apart") != errors {
			t.Error(out)
		}
	case <-time.After(20 * time.Second):
		t.Fatal("verify waits for the second pipe, and the writer for the first")
	}
}
