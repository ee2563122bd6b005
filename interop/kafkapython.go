// What kafka-python needs beyond the other clients.

package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// renewPython makes the stream of kafka-python go on with a new producer and consumer. stdin is its input.
//
// A restart of the proxy can reset a connection before its TLS handshake. In kafka-python 3.0.13, that
// raises a ConnectionResetError, and the loop that refreshes metadata survives only a KafkaError.
// The client logs "Metadata refresh: failed [Errno 104]", and stores nothing once a broker stops.
func renewPython(stdin io.Writer) error {
	_, err := io.WriteString(stdin, "\n")
	return err
}

// keepPythonLog copies the logs of kafka-python to a file that stays until its next run.
func (x *interop) keepPythonLog() error {
	if x.cache == "" {
		return nil
	}
	files, err := filepath.Glob(filepath.Join(x.dir, "*-python-*.err"))
	if err != nil || len(files) == 0 {
		return err
	}
	var all []byte
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		all = fmt.Appendf(all, "== %s\n%s", filepath.Base(file), text)
	}
	kept := filepath.Join(x.cache, "kafka-python.log")
	fmt.Println("the log of kafka-python is in", kept)
	return os.WriteFile(kept, all, 0o644)
}
