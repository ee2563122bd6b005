// The examples with clients in other languages. Their tests have franz-go.

package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// mockBroker produces and consumes 10,000 records with Kafka's console tools, kafka-python
// and librdkafka, at the mock broker of the examples.
func (x *interop) mockBroker() error {
	const count = 10_000
	address := net.JoinHostPort(clientHost, "29701")
	p, err := launch(exec.Command(filepath.Join(x.dir, "mockbroker"), "-listen", address), filepath.Join(x.dir, "mockbroker.log"))
	if err != nil {
		return err
	}
	defer p.end(time.Second)
	if err := listens(x.ctx, address); err != nil {
		return err
	}
	if slices.Contains(x.clients, "tools") {
		begun := time.Now()
		errs, err := os.Create(filepath.Join(x.dir, "mockbroker-tools.err"))
		if err != nil {
			return err
		}
		defer errs.Close()
		box, err := x.startTools(errs)
		if err != nil {
			return err
		}
		defer box.end()
		lines := strings.Repeat("a line\n", count)
		if out, code, err := box.run(lines, "org.apache.kafka.tools.ConsoleProducer", "--bootstrap-server", address, "--topic", "tools"); err != nil || code != 0 {
			return fmt.Errorf("console producer: %v, exit code %d\n%s", err, code, out)
		}
		out, _, err := box.run("", "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", address, "--topic", "tools",
			"--group", "tools", "--from-beginning", "--max-messages", fmt.Sprint(count), "--timeout-ms", "60000")
		if n := strings.Count(string(out), "a line\n"); err != nil || n != count {
			return fmt.Errorf("console consumer: %v, %d of %d records", err, n, count)
		}
		fmt.Printf("mockbroker: console tools produced and consumed %d records, %.0f s\n", count, time.Since(begun).Seconds())
	}
	for _, c := range x.clients {
		script, ok := map[string]string{"python": "many.py", "librdkafka": "mockbroker.py"}[c]
		if !ok {
			continue
		}
		begun := time.Now()
		ctx, cancel := context.WithTimeout(x.ctx, time.Minute)
		defer cancel()
		out, err := exec.CommandContext(ctx, x.python, filepath.Join(x.here, "python", script), address, fmt.Sprint(count)).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%s: %w\n%s", c, err, out)
		}
		fmt.Printf("mockbroker: %s produced and consumed %d records, %.0f s\n", c, count, time.Since(begun).Seconds())
	}
	return nil
}

// listens waits until a program listens at an address.
func listens(ctx context.Context, address string) error {
	return until(ctx, address+" listens", func(context.Context) (bool, error) {
		c, err := net.Dial("tcp", address)
		if err == nil {
			c.Close()
		}
		return err == nil, err
	})
}
