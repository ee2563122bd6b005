package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/bench/result"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

const kafkaClients = "4.4.0"

// builder builds the workers in a folder of the user's cache.
type builder struct {
	source, dir string // of the workers' source, and for everything else
	frames      string // the file with the frames
	messages    []message
}

func newBuilder() (*builder, error) {
	root, err := conform.Root()
	if err != nil {
		return nil, err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, err
	}
	b := &builder{source: filepath.Join(root, "bench", "languages"), dir: filepath.Join(cache, "kafkawire-languages")}
	return b, os.MkdirAll(b.dir, 0o755)
}

// chosen reports whether name contains one of the texts in against, which commas separate.
func chosen(name, against string) bool {
	return slices.ContainsFunc(strings.Split(against, ","), func(text string) bool { return strings.Contains(name, text) })
}

// build returns a worker for kafkawire, followed by those for codecs whose names contain one of
// the texts in against, which commas separate. It says what is missing for one.
func build(frames []frame, against string) ([]*worker, error) {
	b, err := newBuilder()
	if err != nil {
		return nil, err
	}
	b.frames, b.messages = filepath.Join(b.dir, "frames.txt"), messages(frames)
	if err := replace(b.frames, text(frames)); err != nil {
		return nil, err
	}
	binary, err := b.buildGo()
	if err != nil {
		return nil, err
	}
	workers := []*worker{{name: "kafkawire", command: []string{binary, "kafkawire", b.frames}}}
	for _, other := range []struct {
		name    string
		partial bool
		build   func() ([]string, error)
	}{
		{"kmsg", false, func() ([]string, error) { return []string{binary, "kmsg", b.frames}, nil }},
		{"kafka-go", true, func() ([]string, error) { return []string{binary, "kafka-go", b.frames}, nil }},
		{"krabka-protocol (Rust)", false, func() ([]string, error) { return b.buildRust(krabka) }},
		{"kafka-protocol (Rust)", false, func() ([]string, error) { return b.buildRust(kafkaProtocol) }},
		{"kafka-clients (Java)", false, b.buildJava},
	} {
		if !chosen(other.name, against) {
			continue
		}
		command, err := other.build()
		if errors.Is(err, exec.ErrNotFound) {
			fmt.Fprintf(os.Stderr, "%s is left out: %v\n", other.name, err)
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", other.name, err)
		} else {
			workers = append(workers, &worker{name: other.name, command: command, partial: other.partial})
		}
	}
	return workers, nil
}

// buildGo builds the worker for the codecs in Go, and returns its path. The generated files lie
// elsewhere: -overlay adds them to the package.
func (b *builder) buildGo() (string, error) {
	files, err := generateGo(b.dir, b.messages)
	if err != nil {
		return "", err
	}
	overlay := map[string]map[string]string{"Replace": {}}
	for _, file := range files {
		overlay["Replace"][filepath.Join(b.source, "worker", filepath.Base(file))] = file
	}
	text, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	list, binary := filepath.Join(b.dir, "overlay.json"), filepath.Join(b.dir, "worker")
	if runtime.GOOS == "windows" {
		binary += ".exe"
	}
	if err := replace(list, string(text)); err != nil {
		return "", err
	}
	_, err = b.run("go", "build", "-overlay", list, "-o", binary, "./worker")
	return binary, err
}

func (b *builder) buildJava() ([]string, error) {
	reads := filepath.Join(b.dir, "Reads.java")
	if err := generateJava(reads, b.messages); err != nil {
		return nil, err
	}
	command, err := b.compileJava(filepath.Join(b.dir, "classes"), filepath.Join(b.source, "java", "Worker.java"), reads)
	return append(command, "Worker", b.frames), err
}

// artifacts are kafka-clients, the latest releases of the compressors that it depends on, and a
// logger for its classes for records.
var artifacts = []string{
	"org.apache.kafka:kafka-clients:" + kafkaClients,
	"at.yawk.lz4:lz4-java:1.17.1", "com.github.luben:zstd-jni:1.6.0-3", "org.xerial.snappy:snappy-java:1.1.10.13",
	"org.slf4j:slf4j-api:2.0.20", "org.slf4j:slf4j-nop:2.0.20",
}

// compileJava compiles sources into the folder classes, and returns a command that lacks only
// the main class and its arguments.
func (b *builder) compileJava(classes string, sources ...string) ([]string, error) {
	var jars []string
	for _, artifact := range artifacts {
		jar := filepath.Join(b.dir, strings.Join(strings.Split(artifact, ":")[1:], "-")+".jar")
		if _, err := os.Stat(jar); err != nil {
			if _, err := b.run("mvn", "-q", "-B", "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy",
				"-Dartifact="+artifact, "-DoutputDirectory="+b.dir); err != nil {
				return nil, err
			}
		}
		jars = append(jars, jar)
	}
	path := strings.Join(jars, string(os.PathListSeparator))
	if _, err := b.run("javac", append([]string{"--release", "25", "-cp", path, "-d", classes}, sources...)...); err != nil {
		return nil, err
	}
	// The serial collector takes the least CPU time. The thresholds are a tenth of the defaults:
	// a tenth of the warm-up is enough.
	return []string{"java", "--enable-native-access=ALL-UNNAMED", "-XX:+UseSerialGC", "-Xmn256m", "-Xmx512m",
		"-XX:Tier4InvocationThreshold=500", "-XX:Tier4MinInvocationThreshold=60", "-XX:Tier4CompileThreshold=1500", "-XX:Tier4BackEdgeThreshold=4000",
		"-cp", classes + string(os.PathListSeparator) + path}, nil
}

// buildBatchWorkers builds the workers of -batches in dir: kafkawire, that of the checkout beside
// unless it is "", and those of franz-go and Java that against chooses.
func buildBatchWorkers(dir, against, beside string) ([]worker, error) {
	b, err := newBuilder()
	if err != nil {
		return nil, err
	}
	sources, err := filepath.Glob(filepath.Join(b.source, "batchworker", "*.go"))
	if err != nil {
		return nil, err
	}
	buildIn := func(module, name string) (string, error) {
		binary := filepath.Join(dir, name+".exe")
		_, err := b.run("go", append([]string{"build", "-C", module, "-o", binary}, sources...)...)
		return binary, err
	}
	ours, err := buildIn(b.source, "ours")
	if err != nil {
		return nil, err
	}
	workers := []worker{{name: "kafkawire", command: []string{ours, "kafkawire", dir}}}
	if beside != "" {
		if beside, err = filepath.Abs(beside); err != nil {
			return nil, err
		}
		name, err := result.Checkout(beside)
		if err != nil {
			return nil, err
		}
		binary, err := buildIn(filepath.Join(beside, "bench"), "beside")
		if err != nil {
			return nil, err
		}
		workers = append(workers, worker{name: name, command: []string{binary, "kafkawire", dir}})
	}
	if chosen("franz-go", against) {
		workers = append(workers, worker{name: "franz-go", command: []string{ours, "franz-go", dir}})
	}
	if chosen(java, against) {
		command, err := b.compileJava(filepath.Join(dir, "classes"), filepath.Join(b.source, "java", "BatchWorker.java"))
		if errors.Is(err, exec.ErrNotFound) {
			fmt.Fprintf(os.Stderr, "%s is left out: %v\n", java, err)
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", java, err)
		} else {
			workers = append(workers, worker{name: java, command: append(command, "BatchWorker", dir)})
		}
	}
	return workers, nil
}

// run runs a command in the folder of the workers' source and returns what it prints.
func (b *builder) run(name string, args ...string) ([]byte, error) {
	var errs bytes.Buffer
	c := exec.Command(name, args...)
	c.Dir, c.Stderr = b.source, &errs
	out, err := c.Output()
	if err != nil && !errors.Is(err, exec.ErrNotFound) {
		err = fmt.Errorf("%s: %w\n%s%s", name, err, out, &errs)
	}
	return out, err
}
