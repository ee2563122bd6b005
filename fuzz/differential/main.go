// Command differential compares all readers of the module on many random inputs and prints how
// many were accepted, and why the others were refused. It is much faster than Go's own fuzzing.
// The exit code is 1 if any two readers differ.
//
//	go run ./fuzz/differential -n 10000000 -seed 1 -out FILE
package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"runtime"
	"time"

	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

func main() {
	n := flag.Int("n", 1_000_000, "number of inputs")
	seed := flag.Uint64("seed", 1, "seed of the random numbers; the same seed gives the same inputs")
	out := flag.String("out", "", "also write the counts to this `FILE`")
	workers := flag.Int("workers", runtime.NumCPU(), "number of goroutines")
	flag.Parse()
	differences, err := run(*n, *seed, *workers, *out)
	if err != nil {
		fmt.Fprintln(os.Stderr, "differential:", err)
	}
	if err != nil || differences > 0 {
		os.Exit(1)
	}
}

func run(n int, seed uint64, workers int, out string) (differences int, err error) {
	messages, err := conform.Messages()
	if err != nil {
		return 0, err
	}
	seeds, err := conform.Seeds(messages)
	if err != nil {
		return 0, err
	}
	start, shown := time.Now(), time.Now()
	counts := conform.Fuzz(messages, seeds, n, seed, workers, func(done int) {
		if time.Since(shown) > 10*time.Second {
			shown = time.Now()
			fmt.Fprintf(os.Stderr, "%d of %d, %.0f per second\n", done, n, float64(done)/time.Since(start).Seconds())
		}
	})
	fmt.Printf("seed\t%d\nseconds\t%.0f\n", seed, time.Since(start).Seconds())
	if _, err := counts.WriteTo(os.Stdout); err != nil {
		return counts.Differences, err
	}
	if out == "" {
		return counts.Differences, nil
	}
	f, err := os.Create(out)
	if err != nil {
		return counts.Differences, err
	}
	defer f.Close()
	if _, err := io.WriteString(f, fmt.Sprintf("seed\t%d\n", seed)); err != nil {
		return counts.Differences, err
	}
	_, err = counts.WriteTo(f)
	return counts.Differences, err
}
