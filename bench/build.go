package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/kafkawire/kafkawire/bench/result"
)

const module = "github.com/kafkawire/kafkawire"

// builds measures the costs of building, also those of the checkout that -beside names.
func (r *runner) builds() error {
	if err := r.addCosts(r.root, "Build"); err != nil || r.beside == "" {
		return err
	}
	name, err := result.Checkout(r.beside)
	if err != nil {
		return err
	}
	return r.addCosts(r.beside, name)
}

// addCosts adds notes on a topic with the time to compile the library in root, and the size of
// programs with it.
func (r *runner) addCosts(root, topic string) error {
	for _, pkg := range []string{"fastcodec/api/describequorum", "fastcodec/proxy"} {
		took, err := compile(root, "./"+pkg)
		if err != nil {
			return err
		}
		r.addNote(topic, "Compiling `%s` and its imports, the standard library aside, takes %.1f s of CPU.", pkg, took.Seconds())
	}
	return r.sizes(root, topic)
}

// compile returns the user CPU time that a build of a package takes if only the standard library
// has been built. It ignores GOFLAGS, which can make the compiler do less.
func compile(root, pkg string) (time.Duration, error) {
	if _, err := run(root, "GOFLAGS=", "go", "build", "-gcflags=std=", pkg); err != nil {
		return 0, err
	}
	// A flag without effect that the build cache hasn't seen.
	fresh := fmt.Sprintf("-gcflags=all=-D=/%d", time.Now().UnixNano())
	state, err := run(root, "GOFLAGS=", "go", "build", fresh, "-gcflags=std=", pkg)
	if err != nil {
		return 0, err
	}
	return state.UserTime(), nil
}

// run runs a command, whose output goes to standard error.
func run(dir, env, name string, args ...string) (*os.ProcessState, error) {
	c := exec.Command(name, args...)
	c.Dir, c.Env = dir, append(os.Environ(), env)
	c.Stdout, c.Stderr = os.Stderr, os.Stderr
	if err := c.Run(); err != nil {
		return nil, fmt.Errorf("%s: %w", c, err)
	}
	return c.ProcessState, nil
}

// sizes compares the size of programs with that of one that doesn't import the library.
func (r *runner) sizes(root, topic string) error {
	empty, err := programSize(root, "", "")
	if err != nil {
		return err
	}
	for _, p := range []struct {
		what, imports, statements string
	}{
		{"reads DescribeQuorum responses", `"` + module + `/fastcodec/api/describequorum"`, `
	var m describequorum.Response
	if err = m.Parse(b, 2); err == nil {
		for p := range m.Partitions() {
			fmt.Println(string(p.Topic()), p.Partition(), p.LeaderID(), p.HighWatermark(), p.CurrentVoters().Len())
		}
	}`},
		{"reads, copies and writes every message", `"` + module + `/fastcodec"; "` + module + `/fastcodec/api/all"`, `
	for _, c := range []*all.Codec{all.Request(fastcodec.APIKey(b[0])), all.Response(fastcodec.APIKey(b[0]))} {
		if err = c.View.Parse(b[2:], int16(b[1])); err == nil {
			c.Borrow()
			b, err = c.Data.AppendTo(nil, int16(b[1]))
		}
	}`},
	} {
		size, err := programSize(root, p.imports, p.statements)
		if err != nil {
			return err
		}
		r.addNote(topic, "A program that %s grows by %d KB.", p.what, (size-empty)/1024)
	}
	return nil
}

// programSize builds a program in a module of its own and returns its size.
func programSize(root, imports, statements string) (int64, error) {
	dir, err := os.MkdirTemp("", "kafkawire-size")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	mod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		return 0, err
	}
	sum, err := os.ReadFile(filepath.Join(root, "go.sum"))
	if err != nil {
		return 0, err
	}
	mod = bytes.Replace(mod, []byte("module "+module), []byte("module size"), 1)
	mod = fmt.Appendf(mod, "\nrequire %s v0.0.0\n\nreplace %s => %s\n", module, module, root)
	program := fmt.Sprintf("package main\n\nimport (\"fmt\"; \"os\"; %s)\n\nfunc main() {\n\tb, err := os.ReadFile(os.Args[1])%s\n\tfmt.Println(len(b), err)\n}\n", imports, statements)
	for name, text := range map[string][]byte{"go.mod": mod, "go.sum": sum, "main.go": []byte(program)} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
			return 0, err
		}
	}
	if _, err := run(dir, "GOFLAGS=-mod=mod", "go", "build", "-trimpath", "-o", "program"); err != nil {
		return 0, err
	}
	info, err := os.Stat(filepath.Join(dir, "program"))
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}
