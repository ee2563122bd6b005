package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// worker is a process that reads and writes frames with one codec. At its start it gets the file
// with the frames: a line each, with the message, its version and the body in hex, or with
// "RecordBatch" and a batch. For each frame it prints a line: the sum of all values, or "!" and
// the reason why it can't read it or doesn't write the same bytes. Then it gets lines
//
//	read 1000 3 7
//
// to read frames 3 and 7, counted from 0, 1,000 times, or to write them; and prints a sum for each
// line.
type worker struct {
	name    string
	command []string
	partial bool // it has few APIs

	cmd     *exec.Cmd
	in      io.WriteCloser
	out     *bufio.Scanner
	sums    []string
	refused []string // the reason, or ""
}

// start starts the process and tries all frames.
func (w *worker) start(frames int) (err error) {
	w.cmd = exec.Command(w.command[0], w.command[1:]...)
	w.cmd.Stderr = os.Stderr
	if w.in, err = w.cmd.StdinPipe(); err != nil {
		return err
	}
	out, err := w.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	w.out = bufio.NewScanner(out)
	if err := w.cmd.Start(); err != nil {
		return err
	}
	for range frames {
		if !w.out.Scan() {
			return errEnded
		}
		reason, refused := strings.CutPrefix(w.out.Text(), "! ")
		if !refused {
			reason = ""
		}
		w.sums, w.refused = append(w.sums, w.out.Text()), append(w.refused, reason)
	}
	return nil
}

// unknown is the reason if the codec lacks the message or version.
const unknown = "unknown"

var errEnded = errors.New("the worker has ended")

// has reports whether the codec reads and writes a frame.
// The workers of -batches refuse nothing.
func (w *worker) has(frame int) bool { return w.refused == nil || w.refused[frame] == "" }

// do reads or writes frames n times and returns the CPU time that it took.
func (w *worker) do(job string, n int, frames []int) (time.Duration, error) {
	before := cpuTime(w.cmd.Process.Pid)
	_, err := w.ask(job, strconv.Itoa(n), frames...)
	return cpuTime(w.cmd.Process.Pid) - before, err
}

// ask sends a line and returns the answer.
func (w *worker) ask(command, argument string, frames ...int) (string, error) {
	line := []byte(command + " " + argument)
	for _, i := range frames {
		line = strconv.AppendInt(append(line, ' '), int64(i), 10)
	}
	if _, err := w.in.Write(append(line, '\n')); err != nil {
		return "", fmt.Errorf("%s: %w", w.name, err)
	}
	if !w.out.Scan() {
		return "", fmt.Errorf("%s: %w", w.name, errEnded)
	}
	return w.out.Text(), nil
}

// end ends the process.
func (w *worker) end() {
	if w.cmd != nil && w.cmd.Process != nil {
		w.in.Close()
		w.cmd.Wait()
	}
}
