// Package tutorial carries out the steps of docs/tutorial.md, and compares their output with the page.
//
// In a console block of the page, a line that begins with "$ " is a command, and the following
// lines are its output. A text block has further output of the program that was started last.
// In both, "..." stands for any text.
package tutorial

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// patience is how long a command may take to print its output, on a busy machine.
const patience = time.Minute

// A Runner has what the steps need.
type Runner struct {
	Root string // of the repository
	Dir  string // an empty folder for the programs and their output

	// Port returns a free port of 127.0.0.1. Such ports replace those of the page and its programs.
	Port func() int

	// Kcat runs a command line with kcat, and returns all that it prints, even if kcat fails.
	Kcat func(ctx context.Context, command string) (string, error)

	ports    *strings.Replacer
	programs []*program
}

// Run carries out all steps, and stops the programs that they have started.
func (r *Runner) Run(ctx context.Context) error {
	broker, proxy, behindProxy := fmt.Sprint(r.Port()), fmt.Sprint(r.Port()), fmt.Sprint(r.Port())
	// The mock broker is the only one, so the proxy's range shrinks to one port.
	r.ports = strings.NewReplacer("9092", broker, "19092", proxy, "19100", behindProxy, "19191", behindProxy)
	page, err := os.ReadFile(filepath.Join(r.Root, "docs", "tutorial.md"))
	if err != nil {
		return err
	}
	steps := parse(r.ports.Replace(string(page)))
	if len(steps) == 0 {
		return errors.New("the tutorial has no commands")
	}
	defer r.stop()
	for _, s := range steps {
		if err := r.do(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// A step is a command with its output. Without a command, it is further output of the last program.
type step struct{ command, output string }

var block = regexp.MustCompile("(?s)```(console|text)\n(.*?)```")

func parse(page string) (steps []step) {
	for _, m := range block.FindAllStringSubmatch(strings.ReplaceAll(page, "\r", ""), -1) {
		if m[1] == "text" {
			steps = append(steps, step{output: m[2]})
			continue
		}
		for _, text := range strings.Split("\n"+m[2], "\n$ ")[1:] {
			command, output, _ := strings.Cut(strings.TrimSuffix(text, "\n")+"\n", "\n")
			steps = append(steps, step{command, output})
		}
	}
	return steps
}

// matches reports whether got is the output that the page shows.
func matches(shown, got string) bool {
	pattern := strings.NewReplacer(`\.\.\.`+"\n", ".*", `\.\.\.`, ".*").Replace(regexp.QuoteMeta(shown))
	return regexp.MustCompile(`(?s)^` + pattern + `$`).MatchString(got)
}

func (r *Runner) do(ctx context.Context, s step) error {
	if pkg, ok := strings.CutPrefix(s.command, "go run "); ok {
		if n := len(r.programs); n > 0 && strings.HasPrefix(r.programs[n-1].pkg, "./examples/tutorial/") {
			r.programs[n-1].stop() // the page's proxies take turns at one port
		}
		if err := r.start(ctx, pkg); err != nil {
			return fmt.Errorf("%s: %w", s.command, err)
		}
		s.command = ""
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if s.command == "" {
		return r.programs[len(r.programs)-1].await(ctx, s.output)
	}
	got, err := r.Kcat(ctx, s.command)
	if err != nil {
		return fmt.Errorf("%s: %w", s.command, err)
	}
	if !matches(s.output, got) {
		return mismatch(s.command, got, s.output)
	}
	return nil
}

func mismatch(who, got, shown string) error {
	return fmt.Errorf("%s prints\n%s\nbut the tutorial shows\n%s", who, got, shown)
}

// A program is one that a step has started.
type program struct {
	pkg    string
	cmd    *exec.Cmd
	output string // the file that it prints to
	shown  string // its output on the page so far
}

// start builds a package with the Runner's ports, and starts it.
func (r *Runner) start(ctx context.Context, pkg string) error {
	dir := filepath.Join(r.Dir, filepath.Base(pkg))
	sources, err := r.copySources(dir, filepath.Join(r.Root, pkg))
	if err != nil {
		return err
	}
	executable := filepath.Join(dir, "program.exe") // Windows needs the suffix
	build := exec.CommandContext(ctx, "go", append([]string{"build", "-o", executable}, sources...)...)
	build.Dir = r.Root
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	output, err := os.Create(filepath.Join(dir, "output"))
	if err != nil {
		return err
	}
	defer output.Close()
	cmd := exec.CommandContext(ctx, executable)
	cmd.Stdout, cmd.Stderr = output, output
	if err := cmd.Start(); err != nil {
		return err
	}
	r.programs = append(r.programs, &program{pkg: pkg, cmd: cmd, output: output.Name()})
	return nil
}

// copySources copies a package without its tests, replaces its ports, and returns the new files.
func (r *Runner) copySources(to, from string) (copies []string, err error) {
	entries, err := os.ReadDir(from)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(to, 0o755); err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".go" || strings.HasSuffix(entry.Name(), "_test.go") {
			continue
		}
		source, err := os.ReadFile(filepath.Join(from, entry.Name()))
		if err != nil {
			return nil, err
		}
		name := filepath.Join(to, entry.Name())
		if err := os.WriteFile(name, []byte(r.ports.Replace(string(source))), 0o644); err != nil {
			return nil, err
		}
		copies = append(copies, name)
	}
	return copies, nil
}

// await waits until the program has printed more, as the page shows it.
func (p *program) await(ctx context.Context, more string) error {
	p.shown += more
	for {
		got, err := os.ReadFile(p.output)
		if err != nil || matches(p.shown, string(got)) {
			return err
		}
		select {
		case <-ctx.Done():
			return mismatch(p.pkg, string(got), p.shown)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// stop ends the program, unless that has ended already.
func (p *program) stop() {
	p.cmd.Process.Kill()
	p.cmd.Wait()
}

func (r *Runner) stop() {
	for _, p := range r.programs {
		p.stop()
	}
	r.programs = nil
}
