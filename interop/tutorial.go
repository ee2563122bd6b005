// The manual's tutorial, with kcat.

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/kafkawire/kafkawire/internal/testkit/tutorial"
)

// tutorial carries out the steps of docs/tutorial.md, and compares their output with the page.
func (x *interop) tutorial() error {
	if _, err := exec.LookPath("kcat"); err != nil {
		return err
	}
	port := 29700
	nextPort := func() int {
		port++
		return port
	}
	r := tutorial.Runner{Root: filepath.Dir(x.here), Dir: filepath.Join(x.dir, "tutorial"), Port: nextPort, Kcat: shell}
	if err := r.Run(x.ctx); err != nil {
		return err
	}
	fmt.Println("tutorial: its programs and kcat print what the page shows")
	return nil
}

// shell runs a command line, and returns all that it prints. An exit code isn't an error.
func shell(ctx context.Context, command string) (string, error) {
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); exited {
		err = ctx.Err()
	}
	return string(out), err
}
